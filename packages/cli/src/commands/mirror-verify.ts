// `streambus mirror verify`: compares the records of mirrored topics with those of the source.
import { readMirrorInventory, readTopics, viaAnyBroker } from '@streambus/admin'
import { counted } from '@streambus/admin/format'
import { type CopyReport, describeMirror, type Verification, verifyCopies } from '@streambus/admin/mirror'
import type { MirrorStatus } from '@streambus/admin/requests'
import { patternOfSetting } from '@streambus/broker/config'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { type SourceOptions, withSource } from '../mirror-source.ts'
import { printProblems } from '../output/mirror-problems.ts'
import { Progress } from '../output/progress.ts'
import { printJson, printTable } from '../output/table.ts'
import type { Sink } from '../sink.ts'
import { selectTopics } from './mirror-promote.ts'

const WAIT_MS = 30_000

interface VerifyOptions extends SourceOptions {
  readonly topics?: string
  readonly wait?: number
}

export async function mirrorVerify(call: Call<VerifyOptions>): Promise<number> {
  const { io, options } = call
  const name = call.args[0] as string
  let bytes = 0
  const onFetch = (count: number): void => {
    bytes += count
  }
  const progress = new Progress({
    clock: io.clock,
    sink: io.stderr,
    isShown: io.stderr.isTty,
    amount: () => ({ bytes })
  })
  const report = await withCluster(call, async target => {
    const mirror = await describeMirror(target, name)
    const names = options.topics === undefined ? null : await selectTopics(call.io, target, name, options.topics)
    const waitMs = options.wait ?? (mirror.state === 'paused' ? 0 : WAIT_MS)
    return withSource(call, mirror, source => verify({ source, target, waitMs, onFetch }, mirror, names))
  }).finally(() => progress.stop())
  const result = report.differences.length > 0 ? 'different' : report.unverified.length > 0 ? 'incomplete' : 'equal'
  if (options.json) printJson(io.stdout, { name, result, ...report })
  else printReport(io.stdout, report, result)
  return result === 'equal' ? ExitCode.ok : ExitCode.failure
}

async function verify(verification: Verification, mirror: MirrorStatus, names: string[] | null): Promise<CopyReport> {
  const expectedNames = new Set(names ?? (await selectedAtSource(verification, mirror)))
  const inventory = await readMirrorInventory(viaAnyBroker(verification.target))
  const topics = (inventory?.topics ?? []).filter(
    topic => topic.mirror === mirror.name && (names === null || expectedNames.has(topic.name))
  )
  const report = await verifyCopies(verification, topics)
  for (const { name } of topics) expectedNames.delete(name)
  for (const subject of expectedNames)
    report.unverified.push({ kind: 'not-mirrored', subject, message: 'the mirror has no copy of the topic' })
  if (topics.length + expectedNames.size === 0)
    report.unverified.push({ kind: 'not-mirrored', subject: '', message: 'the mirror has no topics' })
  return report
}

async function selectedAtSource({ source }: Verification, { definition }: MirrorStatus): Promise<string[]> {
  const [included, excluded] = [patternOfSetting(definition.topics), patternOfSetting(definition.excludedTopics ?? '')]
  const topics = await readTopics(viaAnyBroker(source))
  return [...topics.keys()].filter(name => included.matches(name) && !excluded.matches(name))
}

function printReport(sink: Sink, { partitions, differences, unverified, skipped }: CopyReport, result: string): void {
  printTable(sink, partitions, [
    { title: 'TOPIC', value: row => row.topic, canTruncate: true },
    { title: 'PARTITION', value: row => row.partition, align: 'right' },
    { title: 'START', value: row => row.startOffset, align: 'right' },
    { title: 'END', value: row => row.endOffset, align: 'right' },
    { title: 'EQUAL', value: row => row.equalRecords, align: 'right' },
    { title: 'COMPACTED', value: row => row.compactedRecords, align: 'right' }
  ])
  printProblems(sink, 'Skipped', skipped)
  printProblems(sink, 'Could not be verified', unverified)
  printProblems(sink, 'Differences', differences)
  const records = partitions.reduce((sum, { equalRecords }) => sum + equalRecords, 0)
  sink.line('')
  sink.line(`result: ${result} (${counted(records, 'equal record')} in ${counted(partitions.length, 'partition')})`)
}
