// `streambus mirror verify`: compares the records of mirrored topics with those of the source.
import { isInternalAtSource, readMirrorInventory, readTopics, viaAnyBroker } from '@streambus/admin'
import { type CopyReport, describeMirror, type Verification, verifyCopies } from '@streambus/admin/mirror'
import type { MirrorStatus } from '@streambus/admin/requests'
import { counted } from '@streambus/base/format'
import { patternOfSetting } from '@streambus/broker/config'
import type { ClusterClient } from '@streambus/wire-client'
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

interface Result extends CopyReport {
  readonly result: 'equal' | 'different' | 'incomplete'
}

export async function mirrorVerify(call: Call<VerifyOptions>): Promise<number> {
  const { io, options } = call
  const name = call.args[0] as string
  const verification = await withCluster(call, async target => {
    const mirror = await describeMirror(target, name)
    const names = options.topics === undefined ? null : await selectTopics(io, target, name, options.topics)
    return withSource(call, mirror, source => verifyMirror(call, { source, target }, mirror, names))
  })
  if (options.json) printJson(io.stdout, { name, ...verification })
  else printVerification(io.stdout, verification)
  return verification.result === 'equal' ? ExitCode.ok : ExitCode.failure
}

/** Null `names` select all topics. */
export async function verifyMirror(
  { io, options }: Call<VerifyOptions>,
  clusters: Pick<Verification, 'source' | 'target'>,
  mirror: MirrorStatus,
  names: string[] | null
): Promise<Result> {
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
  const waitMs = options.wait ?? (mirror.state === 'paused' ? 0 : WAIT_MS)
  const report = await verify({ ...clusters, waitMs, onFetch }, mirror, names).finally(() => progress.stop())
  const result = report.differences.length > 0 ? 'different' : report.unverified.length > 0 ? 'incomplete' : 'equal'
  return { result, ...report }
}

async function verify(verification: Verification, mirror: MirrorStatus, names: string[] | null): Promise<CopyReport> {
  const expectedNames = new Set(names ?? (await selectedAtSource(verification.source, mirror)))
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

export async function selectedAtSource(source: ClusterClient, { definition }: MirrorStatus): Promise<string[]> {
  const included = patternOfSetting(definition.topics)
  const excluded = patternOfSetting(definition.excludedTopics ?? '')
  const topics = await readTopics(viaAnyBroker(source))
  return [...topics.keys()].filter(
    name => included.matches(name) && !excluded.matches(name) && !isInternalAtSource(name, definition)
  )
}

/** One row for each topic; --json has the offsets of each partition. */
export function printVerification(sink: Sink, { partitions, differences, unverified, skipped, result }: Result): void {
  const sum = (rows: CopyReport['partitions'], key: 'equalRecords' | 'compactedRecords'): number =>
    rows.reduce((total, row) => total + row[key], 0)
  printTable(
    sink,
    [...Map.groupBy(partitions, ({ topic }) => topic)],
    [
      { title: 'TOPIC', value: ([topic]) => topic, canTruncate: true },
      { title: 'PARTITIONS', value: ([, rows]) => rows.length, align: 'right' },
      { title: 'EQUAL', value: ([, rows]) => sum(rows, 'equalRecords'), align: 'right' },
      { title: 'COMPACTED', value: ([, rows]) => sum(rows, 'compactedRecords'), align: 'right' }
    ]
  )
  printProblems(sink, 'Skipped', skipped)
  printProblems(sink, 'Could not be verified', unverified)
  printProblems(sink, 'Differences', differences)
  const records = sum(partitions, 'equalRecords')
  sink.line('')
  sink.line(`result: ${result} (${counted(records, 'equal record')} in ${counted(partitions.length, 'partition')})`)
}
