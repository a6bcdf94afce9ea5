// The steps of a promotion. Any broker can run them, also while another one does.
import { assert } from '@streambus/base'
import { Errors } from '@streambus/protocol'
import { sleep } from '@streambus/wire-client'
import { type ApiError, apiError } from '../../controller/command-queue.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { type Blocker, blocker, command } from '../blockers.ts'
import { changeMetadata, type MirrorContext, type MirroredTopic, topicsOf } from '../context.ts'
import type { Copier } from '../copy/copier.ts'
import type { Groups } from '../groups/groups.ts'
import type { Links } from '../link/links.ts'
import type { Standby } from '../standby/standby.ts'
import { indexProgress, type ProgressOf, topicBlockers } from './checks.ts'
import { foreignSchemaBlockers } from './foreign-schemas.ts'
import { deletedBlocker, pausedBlocker, uncopiedBlocker, unreachableBlocker } from './link-blockers.ts'
import { readerBlockers } from './readers.ts'
import { readSourceEnds, type SourceEnds } from './source-ends.ts'
import {
  beginRecords,
  endMirrorRecords,
  endRecords,
  finalEnds,
  isEndingByForce,
  isPromoting,
  orphanRecords
} from './transitions.ts'

/** The source's end offsets must stay the same for this long. */
const QUIET_MS = 500
const CONFIRMATION_MS_MAX = 2_000
const POLL_MS = 100

export interface PromotionParts {
  readonly copier: Copier
  readonly links: Links
  readonly groups: Groups
  readonly standby: Standby
}

/** A mirror and some of its topics; null means all. The mirror may have been deleted. */
export interface Selection {
  readonly name: string
  readonly topics: readonly string[] | null
}

export interface CheckResult {
  readonly link: MirrorLink | undefined
  readonly blockers: readonly Blocker[]
  readonly topics: readonly MirroredTopic[]
  readonly ends: SourceEnds
}

export function selectedTopics({ image }: MirrorContext, { name, topics }: Selection): MirroredTopic[] {
  const names = new Set(topics)
  return topicsOf(image, name).filter(topic => topics === null || names.has(topic.name))
}

function waitingTopics(context: MirrorContext, selection: Selection): MirroredTopic[] {
  return selectedTopics(context, selection).filter(
    ({ mirror: { state } }) => state !== 'promoting' && state !== 'promoted'
  )
}

/** Compares the topics with the source. Unless `isDryRun`, also brings groups, schemas and settings up to date. */
export async function check(
  context: MirrorContext,
  parts: PromotionParts,
  selection: Selection,
  isDryRun: boolean
): Promise<CheckResult> {
  const { image, clock, source } = context
  const { copier, links, groups } = parts
  const link = image.mirrors.links.get(selection.name)
  const topics = waitingTopics(context, selection)
  const result: CheckResult = { link, topics, blockers: [], ends: new Map() }
  const blockedBy = (only: Blocker): CheckResult => ({ ...result, blockers: [only] })
  // Before a mirror ends, it must look for new topics at the source once more.
  const mayFindTopics =
    selection.topics === null && link?.isPromoted === false && !selectedTopics(context, selection).some(isPromoting)
  if (topics.length === 0 && !mayFindTopics) return result
  if (link === undefined) return blockedBy(deletedBlocker(selection.name))
  if (link.isPaused) return blockedBy(pausedBlocker(link))

  const earlierEnds = await readSourceEnds(source(link), topics)
  if (typeof earlierEnds === 'string') return blockedBy(unreachableBlocker(link, earlierEnds))
  // Members are read before offsets, because a member may commit its first offset as it leaves.
  const [linkProblems, readers] = await Promise.all([
    links.synchronize(link, isDryRun),
    readerBlockers(
      context,
      link,
      topics.map(({ name }) => name)
    ),
    sleep(clock, QUIET_MS)
  ])
  const progressOf = await progressAt({ copier, clock }, link, topics, earlierEnds)
  const [offsetProblems, schemaProblems] = await Promise.all([
    groups.synchronize(link, topics, isDryRun),
    foreignSchemaBlockers(context, link, topics, { progressOf, isDryRun })
  ])
  const keyOf = ({ kind, subject }: Blocker): string => `${kind} ${subject}`
  const readerKeys = new Set(readers.map(keyOf))
  const groupProblems = [...readers, ...offsetProblems.filter(each => !readerKeys.has(keyOf(each)))]
  const ends = await readSourceEnds(source(link), topics)
  if (typeof ends === 'string') return blockedBy(unreachableBlocker(link, ends))
  const blockers = [
    ...topics.flatMap(topic => topicBlockers(topic, { link, earlierEnds, ends, progressOf })),
    ...linkProblems
      .filter(({ subject }) => subject === '' || (selection.topics?.includes(subject) ?? true))
      .map(problem => uncopiedBlocker(image, link, problem)),
    ...schemaProblems,
    ...groupProblems
  ]
  return { ...result, blockers, ends }
}

/** Reads the progress, and waits briefly for leaders that have all records but no fetch response to confirm it. */
async function progressAt(
  { copier, clock }: Pick<PromotionParts, 'copier'> & Pick<MirrorContext, 'clock'>,
  link: MirrorLink,
  topics: readonly MirroredTopic[],
  ends: SourceEnds
): Promise<ProgressOf> {
  const deadlineMs = clock.monotonicMs() + CONFIRMATION_MS_MAX
  for (;;) {
    const progressOf = indexProgress(await copier.progress(link.name))
    const blockers = topics.flatMap(topic => topicBlockers(topic, { link, earlierEnds: ends, ends, progressOf }))
    const mayPass = blockers.length > 0 && blockers.every(({ kind }) => kind === 'unconfirmed')
    if (!mayPass || clock.monotonicMs() >= deadlineMs) return progressOf
    await sleep(clock, POLL_MS)
  }
}

/** Stops copying the topics that have passed `check`. */
export function beginChecked(context: MirrorContext, selection: Selection, checked: CheckResult): Promise<ApiError> {
  assert(checked.blockers.length === 0, 'only a forced promotion begins despite blockers')
  const promotion = { atMs: context.clock.wallMs(), isForced: false, endsMirror: selection.topics === null }
  const checkedIds = new Set(checked.topics.map(({ id }) => id))
  return changeMetadata(context, () => {
    const topics = waitingTopics(context, selection)
    if (topics.length === 0 && promotion.endsMirror) return endMirrorRecords(context.image, selection.name)
    // Cancelling a switch rewrites the mirror's record to fence this promotion.
    if (context.image.mirrors.links.get(selection.name) !== checked.link)
      return apiError('POLICY_VIOLATION', 'the mirror was changed during the checks; try again')
    const changed = topics.find(({ id, mirror }) => !checkedIds.has(id) || mirror.state !== 'mirroring')
    if (changed !== undefined)
      return apiError('POLICY_VIOLATION', `topic ${changed.name} was added or changed during the checks; try again`)
    return topics.flatMap(topic => {
      const endOffsets = checked.ends.get(topic.name)?.endOffsets as readonly number[]
      return beginRecords(topic, { ...promotion, endOffsets }, false)
    })
  })
}

/** Stops copying, and returns a standby's topics to their cut. Replaces a checked promotion that is in progress. */
export function beginForced(context: MirrorContext, parts: PromotionParts, selection: Selection): Promise<ApiError> {
  const { image, clock } = context
  const { standby } = parts
  const promotion = { atMs: clock.wallMs(), isForced: true, endsMirror: selection.topics === null, endOffsets: [] }
  return changeMetadata(context, () => {
    const topics = selectedTopics(context, selection).filter(topic =>
      isPromoting(topic) ? !topic.mirror.promotion.isForced : topic.mirror.state !== 'promoted'
    )
    if (topics.length === 0 && promotion.endsMirror) return endMirrorRecords(image, selection.name)
    const hasMirror = image.mirrors.links.has(selection.name)
    const demoted = topics.find(({ mirror }) => mirror.state === 'demoted')
    if (demoted !== undefined && hasMirror)
      return apiError('POLICY_VIOLATION', `topic ${demoted.name} is demoted; see streambus mirror switch --help`)
    const rewinds = standby.failoverRecords(topics)
    if (!hasMirror) return [...rewinds, ...topics.flatMap(orphanRecords)]
    const rewoundIds = new Set(rewinds.flatMap(record => (record.type === 'partition' ? [record.topicId] : [])))
    return [...rewinds, ...topics.flatMap(topic => beginRecords(topic, promotion, rewoundIds.has(topic.id)))]
  })
}

/** Tries once to end the mirror's promotions that are in progress. Resolves with what they are waiting for. */
export async function advance(
  context: MirrorContext,
  parts: PromotionParts,
  name: string
): Promise<readonly MirrorProblem[]> {
  const { image } = context
  const { copier, standby } = parts
  const all = { name, topics: null }
  // The mirror may have discovered a topic since the promotion began.
  const hasLateTopic = (): boolean => isEndingByForce(image, name) && waitingTopics(context, all).length > 0
  if (hasLateTopic()) await beginForced(context, parts, all)
  const topics = topicsOf(image, name).filter(isPromoting)
  if (topics.length === 0) return []
  const link = image.mirrors.links.get(name)
  if (link?.isStandby === true && topics.some(({ mirror }) => mirror.promotion.isForced)) {
    const problems = await standby.importCutOffsets(link)
    if (problems.length > 0) return problems
  }
  const progressOf = indexProgress(await copier.progress(name))
  // End only the promotions in `topics`. One that has begun during the awaits above may still lack its group offsets.
  const startTimes = new Map(topics.map(({ id, mirror }) => [id, mirror.promotion.atMs]))
  const remaining = (): typeof topics =>
    topicsOf(image, name)
      .filter(isPromoting)
      .filter(({ id, mirror }) => startTimes.get(id) === mirror.promotion.atMs)
  const { errorCode, errorMessage } = await changeMetadata(context, () =>
    hasLateTopic() ? [] : endRecords(image, name, remaining(), progressOf)
  )
  if (errorCode !== Errors.NONE.code) return [stalled('', `the promotion cannot be committed: ${errorMessage}`)]
  return remaining().flatMap(topic => {
    const index = finalEnds(topic, progressOf).indexOf(null)
    const reason = progressOf(topic.id, index)?.problem ?? 'it needs a leader and its minimum ISR'
    return index < 0 ? [] : [stalled(topic.name, `the promotion waits for partition ${index}: ${reason}`)]
  })
}

function stalled(subject: string, cause: string): Blocker {
  const remedy = `start the brokers that ${command('cluster status')} reports as down, and it completes by itself`
  return blocker('promotion-stalled', subject, { cause, remedy })
}
