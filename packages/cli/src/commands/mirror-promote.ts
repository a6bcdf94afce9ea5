// `streambus mirror promote`: checks that mirrored topics are complete, and makes them writable.

import { readMirrorInventory, viaAnyBroker } from '@streambus/admin'
import { describeMirror, describeMirrors, promoteMirror } from '@streambus/admin/mirror'
import { type MirrorProblem, type MirrorStatus, nameList } from '@streambus/admin/requests'
import { patternAlternatives } from '@streambus/base'
import { counted, formatDuration } from '@streambus/base/format'
import { check } from '@streambus/client'
import type { PromoteMirrorRequest, PromoteMirrorResponse } from '@streambus/protocol'
import { partsNotKept } from '@streambus/protocol/group-records'
import type { ClusterClient } from '@streambus/wire-client'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import { type Call, type Io, warn } from '../io.ts'
import { isUnknownMirror, notStandbyError, requireNotDemoted } from '../mirror-roles.ts'
import { parseTopicPattern } from '../options/patterns.ts'
import { clientWarnings, printProblems } from '../output/mirror-problems.ts'
import { printJson, printResult } from '../output/table.ts'
import { confirmChange } from '../prompt.ts'
import { UsageError } from '../usage-error.ts'

const TOPIC_NAME = /^[\w.-]+$/
/** The problems that leave a promoted topic incomplete. */
const LOSS_KINDS: ReadonlySet<string> = new Set(['records-missed', 'cut-incomplete', 'topic-failed'])

interface PromoteOptions {
  readonly topics?: string
  readonly force?: boolean
  readonly dryRun?: boolean
  readonly yes?: boolean
}

export function mirrorPromote(call: Call<PromoteOptions>): Promise<number> {
  const { topics: selection, force: isForced = false, dryRun, yes } = call.options
  const name = call.args[0] as string
  return withCluster(call, async cluster => {
    const topics = selection === undefined ? null : await selectTopics(call.io, cluster, name, selection)
    const request = { name, topics, isForced }
    const timeoutMs = call.options.isTimeoutGiven === true ? call.options.timeout : undefined
    const promote = (validateOnly: boolean): Promise<PromoteMirrorResponse> =>
      promoteMirror(cluster, { ...request, validateOnly }, timeoutMs)
    const isPreviewed = dryRun || !yes
    // With --force and --yes, nothing waits for the source, which may be down.
    const status = await readStatus(cluster, name, isForced && isPreviewed)
    if (status !== undefined) requireNotDemoted(status, call.options.bootstrap)
    if (await isComplete(cluster, request, status)) return reportUnchanged(call, status, await promote(true))
    const otherTopics = new Set(
      status?.topics.map(topic => topic.name).filter(each => topics?.includes(each) === false)
    )
    const isChosen = ({ subject }: MirrorProblem): boolean => !otherTopics.has(subject)
    const losses = status?.problems.filter(problem => LOSS_KINDS.has(problem.kind) && isChosen(problem)) ?? []
    printProblems(call.io.stderr, 'Warning', status === undefined ? [] : [...losses, ...clientWarnings(status)])
    if (isPreviewed || isForced) {
      const response = await promote(true)
      const preview = { ...response, blockers: [...(status?.blockers?.filter(isChosen) ?? []), ...response.blockers] }
      if (isForced) call.io.stderr.line(forcedLossText(status, preview))
      if (dryRun || (preview.blockers.length > 0 && !isForced)) return report(call, preview)
      printProblems(call.io.stderr, '--force ignores', preview.blockers)
      const question = `promote ${topicsText(preview)}? This cannot be undone.`
      if (!(await confirmChange(call, question, 'promoted'))) return ExitCode.failure
    }
    return report(call, await promote(false))
  })
}

/** Undefined for a deleted mirror, whose topics can still be promoted. */
async function readStatus(
  cluster: ClusterClient,
  name: string,
  includesBlockers: boolean
): Promise<MirrorStatus | undefined> {
  try {
    return (await describeMirrors(cluster, { name, includesBlockers }))[0]
  } catch (error) {
    if (isUnknownMirror(error)) return undefined
    throw error
  }
}

/**
 * Whether the promotion has nothing left to do. Throws BrokerError for a failover that has missed the standby: a switch
 * or rejoin leaves the new primary with promoted topics, but without a mirror.
 */
async function isComplete(
  cluster: ClusterClient,
  { name, topics, isForced }: Pick<PromoteMirrorRequest, 'name' | 'topics' | 'isForced'>,
  status: MirrorStatus | undefined
): Promise<boolean> {
  const all = ((await readMirrorInventory(viaAnyBroker(cluster)))?.topics ?? []).filter(({ mirror }) => mirror === name)
  const promotedNames = new Set(all.filter(({ state }) => state === 'promoted').map(topic => topic.name))
  if (!(topics ?? all.map(topic => topic.name)).every(topic => promotedNames.has(topic))) return false
  if (status !== undefined) return topics !== null || status.state === 'promoted'
  if (isForced && all.length === 0) throw notStandbyError(name)
  // The promotion of a deleted mirror's topics records no end offsets, and can be repeated.
  if (isForced && all.every(({ endOffsets }) => endOffsets.length > 0))
    throw notStandbyError(name, 'no longer exists in this cluster, whose topics are already writable')
  return all.length > 0
}

function reportUnchanged(
  call: Call<PromoteOptions>,
  status: MirrorStatus | undefined,
  response: PromoteMirrorResponse
): number {
  const [name] = call.args
  const { topics, blockers } = response
  const result = { name, isDryRun: call.options.dryRun ?? false, topics, blockers, isChanged: false }
  const note = status === undefined ? `, and mirror ${name} no longer exists here` : ''
  return printResult(
    call,
    result,
    `nothing was changed: this cluster has already promoted ${topicsText(response)}${note}`
  )
}

function forcedLossText(status: MirrorStatus | undefined, { blockers }: PromoteMirrorResponse): string {
  if (!status?.definition.isStandby) return '--force leaves the records that have not been copied at the source'
  const age = status.cutAgeMs === null ? 'whose age is unknown' : `taken ${formatDuration(status.cutAgeMs)} ago`
  const emptyCount = blockers.filter(({ kind }) => kind === 'no-cut').length
  const emptied = emptyCount === 0 ? '' : `, and EMPTIES ${counted(emptyCount, 'topic')} without a cut`
  return `--force returns to the stored cut, ${age}${emptied}. Not kept of a job queue: ${partsNotKept('standby')}`
}

/** Plain names are not read as a regular expression, in which a dot could select another topic. */
export async function selectTopics(
  io: Io,
  cluster: ClusterClient,
  mirror: string,
  selection: string
): Promise<string[]> {
  const items = patternAlternatives(parseTopicPattern(selection, '--topics'))
  if (!selection.includes('|') && items.every(item => TOPIC_NAME.test(item))) return items
  const patterns = items.map(item => {
    try {
      return { item, pattern: new RegExp(`^(?:${new RegExp(item).source})$`) }
    } catch (error) {
      throw new UsageError(`--topics: ${(error as Error).message}`)
    }
  })
  const names = (await describeMirror(cluster, mirror)).topics.map(({ name }) => name)
  const unmatched = patterns.filter(({ pattern }) => !names.some(name => pattern.test(name)))
  if (unmatched.length === patterns.length) throw new UsageError(`--topics matches no topic of mirror ${mirror}`)
  for (const { item } of unmatched) warn(io, `'${item}' in --topics matches no topic of mirror ${mirror}`)
  return names.filter(name => patterns.some(({ pattern }) => pattern.test(name)))
}

function report({ io, args: [name], options }: Call<PromoteOptions>, response: PromoteMirrorResponse): number {
  const { dryRun: isDryRun = false, force, json } = options
  const { topics, blockers } = response
  const isIgnored = isDryRun && force === true
  const isBlocked = blockers.length > 0 && !isIgnored
  if (json)
    printJson(io.stdout, {
      name,
      isDryRun,
      topics,
      blockers,
      isChanged: !isDryRun && !isBlocked && response.errorCode === 0
    })
  else {
    if (!isBlocked) io.stdout.line(`${isDryRun ? 'dry run: would promote' : 'promoted'} ${topicsText(response)}`)
    printProblems(io.stdout, isIgnored ? '--force ignores' : 'Promotion is blocked by', blockers)
  }
  check(`mirror ${name}`, response)
  return isBlocked ? ExitCode.failure : ExitCode.ok
}

function topicsText({ topics }: PromoteMirrorResponse): string {
  return `${counted(topics.length, 'topic')} (${nameList(topics.map(({ name }) => name))})`
}
