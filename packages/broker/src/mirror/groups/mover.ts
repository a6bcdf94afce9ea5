// Moves a group to this cluster, on its coordinator: imports its final offsets, and then records the move.

import { mark } from '@streambus/base'
import { waitAtMost } from '@streambus/base/scheduling'
import { apiError } from '../../controller/command-queue.ts'
import { type GroupUse, topicNames } from '../../coordinator/group/group-gate.ts'
import { respond } from '../../coordinator/runtime/shard.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { MovedGroup } from '../../rpc/mirror/group-shapes.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import type { Blocker } from '../blockers.ts'
import type { MirrorContext } from '../context.ts'
import { changeMetadata, topicsOf } from '../context.ts'
import { errorText } from '../link/copy-result.ts'
import { avoidStaleBroker } from '../stale-brokers.ts'
import { forcedMove, groupBlocker, topicDenial } from './blockers.ts'
import { copyGroupSettings } from './group-settings.ts'
import type { Importer } from './importer.ts'
import { isImported, moveOf, runsHere, topicsInUse } from './local-groups.ts'
import { followsGroups, isAwaited } from './selection.ts'
import type { SourceGroup } from './source-groups.ts'

/** How long a move waits for the source. It is shorter than the timeouts of an RPC and of a client's request. */
const SOURCE_TIMEOUT_MS = 3_000
/** How often the retries of a waiting group's consumers may cause a read of the source. */
const RECHECK_MS = 500
/** With many waiting groups, each is checked less often: 100 groups every 5 s, which is 20 reads a second. */
const RECHECK_MS_PER_GROUP = 50
const RECHECK_MS_MAX = 10_000
/** More concurrent moves would queue at the source, until all of them time out. */
const ATTEMPTS_MAX = 32
/** A wait is reported once it is this long, which exceeds the default session timeout of a crashed member. */
const LONG_WAIT_MS = 60_000
/** A wait has ended if no consumer has retried for this long. */
const ABANDONED_WAIT_MS = 15_000

interface Wait {
  readonly message: string
  readonly sinceMs: number
  readonly checkedMs: number
}

/** Serves one mirror. */
export class Mover {
  readonly #context: MirrorContext
  readonly #importer: Importer
  readonly #attempts = new Map<string, Promise<unknown>>()
  readonly #waits = new Map<string, Wait>()

  constructor(context: MirrorContext, importer: Importer) {
    this.#context = context
    this.#importer = importer
  }

  /** See `GroupGate.admit`. */
  async admit(link: MirrorLink, use: GroupUse): Promise<void> {
    const { groupId } = use
    const { clock, log } = this.#context
    if (await this.#isExempt(link, use)) return
    const running = this.#attempts.get(groupId)
    if (running !== undefined) return running.then(() => this.admit(link, use))
    const wait = this.#waits.get(groupId)
    const recheckMs = Math.min(Math.max(RECHECK_MS, this.#waits.size * RECHECK_MS_PER_GROUP), RECHECK_MS_MAX)
    const isDue = wait === undefined || clock.monotonicMs() - wait.checkedMs >= recheckMs
    if (!isDue || this.#attempts.size >= ATTEMPTS_MAX) throw waitError(link)
    const attempt = this.move(link, groupId, use.kind).finally(() => this.#attempts.delete(groupId))
    this.#attempts.set(groupId, attempt)
    const problem = await attempt
    if (problem === null) return void this.#waits.delete(groupId)
    mark('a consumer waits for its group to move')
    const checkedMs = clock.monotonicMs()
    this.#waits.set(groupId, { message: problem.message, checkedMs, sinceMs: wait?.sinceMs ?? checkedMs })
    if (wait === undefined)
      log.info(problem.message, { event: 'mirror_group_waiting', mirror: link.name, group: groupId })
    throw waitError(link)
  }

  /**
   * Resolves with the reason why the group cannot move yet, or with null. A `fetch` only imports the final offsets,
   * because monitoring tools send OffsetFetch too.
   */
  async move(
    link: MirrorLink,
    groupId: string,
    cause: GroupUse['kind'] | 'move' | 'force-move'
  ): Promise<Blocker | null> {
    const { clock, log, image, coordinators } = this.#context
    const shard = coordinators.groups.runtime.shardOf(groupId)
    const isShareGroup = cause === 'share' || shard?.find(groupId)?.type === 'share'
    const record = moveRecorder(this.#context, link)
    const unknown = (text: string): FinalImport => {
      const remedy = `try again when the source responds, or ${forcedMove(link, groupId)}`
      const advice = { cause: `its offsets at the source are unknown: ${text}`, remedy }
      return { problem: groupBlocker('group-waiting', groupId, advice) }
    }
    const importing = this.#importFinal(link, groupId, isShareGroup).catch((error: unknown) =>
      unknown(errorText(error))
    )
    const { problem, group } = (await waitAtMost(clock, SOURCE_TIMEOUT_MS, importing)) ?? unknown('the read timed out')
    if (cause === 'fetch' || (problem !== null && cause !== 'force-move')) return problem
    const error = await record(
      new Map([[groupId, { movedMs: clock.wallMs(), ...sourceState(image, link, groupId, group) }]])
    )
    if (error !== null) return groupBlocker('group-waiting', groupId, { cause: error, remedy: 'try again' })
    this.#waits.delete(groupId)
    const message = `group ${groupId} has moved to this cluster${problem === null ? '' : `; --force ignored: ${problem.message}`}`
    log.info(message, { event: 'mirror_group_moved', mirror: link.name, group: groupId })
    return null
  }

  /**
   * Forgets the moves of groups that were deleted on this coordinator, so that their offsets are imported again. Each
   * move is first revoked in memory, which makes a new request move its group again. Otherwise that request could
   * commit an offset, and the resumed import would overwrite it. The metadata changes once the deletions are committed.
   */
  async forgetDeleted(link: MirrorLink, moves: ReadonlyMap<string, MovedGroup>): Promise<void> {
    const { runtime, coordinator } = this.#context.coordinators.groups
    const record = moveRecorder(this.#context, link)
    const changes = new Map<string, null>()
    for (const [groupId, moved] of moves) {
      const shard = runtime.shardOf(groupId)
      if (shard === null || shard.find(groupId) !== undefined) continue
      coordinator.gate.revoke(groupId, moved)
      changes.set(groupId, null)
    }
    await Promise.all(Array.from(changes.keys(), groupId => runtime.execute(groupId, () => respond(null))))
    if (changes.size > 0) await record(changes, moves)
  }

  /** The groups whose consumers have waited long enough to need an operator. Forgets the waits that have ended. */
  longWaits(link: MirrorLink): MirrorProblem[] {
    const nowMs = this.#context.clock.monotonicMs()
    for (const [groupId, { checkedMs }] of this.#waits)
      if (nowMs - checkedMs > ABANDONED_WAIT_MS) this.#waits.delete(groupId)
    return [...this.#waits]
      .filter(([, wait]) => wait.checkedMs - wait.sinceMs >= LONG_WAIT_MS)
      .map(([groupId, { message }]) => {
        const remedy = forcedMove(link, groupId)
        const suffix = message.includes(remedy) ? '' : `. To start its consumers anyway, ${remedy}`
        return { kind: 'group-waiting', subject: groupId, message: message + suffix }
      })
  }

  /** Whether the request needs no move: its group runs here already, or uses no mirrored topic. */
  async #isExempt(link: MirrorLink, { groupId, kind, topics }: GroupUse): Promise<boolean> {
    const { image, coordinators } = this.#context
    const { runtime, coordinator } = coordinators.groups
    const shard = runtime.shardOf(groupId) ?? (await runtime.execute(groupId, loaded => respond(loaded)))
    if (!followsGroups(image, link)) return true
    const moved = moveOf(image, link, groupId)
    const isRevoked = coordinator.gate.moveOf(link.name, groupId) !== moved
    if (runsHere(image, link, shard, groupId) && !isRevoked) {
      // The group must move a second time before it reads a topic that was mirrored after its first move. A consumer
      // may join before that, because its OffsetFetch comes here too. A member of a share group sends no OffsetFetch.
      const isUsed = (name: string): boolean =>
        kind !== 'join' && (topics.includes(name) || shard.share.find(groupId)?.isSubscribedTo(name) === true)
      return !moved?.laterTopics.some(name => isImported(link, image.topicByName(name)) && isUsed(name))
    }
    const isMirrored = (name: string): boolean =>
      isImported(link, image.topicByName(name)) || isAwaited(image, link, name)
    const names = [...topics, ...topicsInUse(image, shard, groupId).map(({ name }) => name)]
    return topics.length > 0 && !names.some(isMirrored)
  }

  async #importFinal(link: MirrorLink, groupId: string, isShareGroup: boolean): Promise<FinalImport> {
    const { image, coordinators, source } = this.#context
    const topics = topicsOf(image, link.name).filter(topic => isImported(link, topic))
    await avoidStaleBroker(source(link))
    // The check runs before and after the read, because an ACL can change during it.
    const earlierDenial = await topicDenial(source(link), link, groupId, topics)
    const snapshot = await this.#importer.read(link, {
      known: [{ groupId, isShareGroup }],
      pendingIn: topicsOf(image, link.name)
    })
    const group = snapshot.groups[0] as SourceGroup
    const problem = await this.#importer.importFinal(snapshot, group)
    const denial =
      group.state === 'absent' ? null : (earlierDenial ?? (await topicDenial(source(link), link, groupId, topics)))
    if (denial !== null) return { problem: denial }
    const shard = coordinators.groups.runtime.shardOf(groupId)
    if (problem === null && group.state !== 'absent' && !runsHere(image, link, shard, groupId))
      await copyGroupSettings(this.#context, link, [groupId])
    return { group, problem }
  }
}

interface FinalImport {
  readonly problem: Blocker | null
  readonly group?: SourceGroup
}

/** What a move records about the group at the source. `group` is undefined if it could not be read. */
export function sourceState(
  image: MetadataImage,
  link: MirrorLink,
  groupId: string,
  group: SourceGroup | undefined
): Omit<MovedGroup, 'movedMs'> {
  const isKnown = group !== undefined && group.state !== 'denied'
  const topics = isKnown ? topicNames(group.offsets) : (moveOf(image, link, groupId)?.laterTopics ?? [])
  const laterTopics = topics.filter(name => image.topicByName(name)?.mirror?.link !== link.name)
  return { laterTopics, sourceOffsetSum: isKnown ? offsetSum(image, link, group, laterTopics) : null }
}

/** The sum of the group's offsets in the mirror's topics, without `laterTopics`. */
export function offsetSum(
  image: MetadataImage,
  link: MirrorLink,
  { offsets }: SourceGroup,
  laterTopics: readonly string[]
): number {
  return offsets
    .filter(({ topic }) => image.topicByName(topic)?.mirror?.link === link.name && !laterTopics.includes(topic))
    .reduce((sum, { offset }) => sum + offset, 0)
}

/**
 * Returns a function that records groups as moved, or with null as not moved, and resolves with any error.
 * It fails if a group's coordinator has changed since this call, because the new one may have imported other offsets.
 * With `expected`, it skips a group whose move is no longer that one.
 */
export function moveRecorder(
  context: MirrorContext,
  link: MirrorLink
): (
  groups: ReadonlyMap<string, MovedGroup | null>,
  expected?: ReadonlyMap<string, MovedGroup>
) => Promise<string | null> {
  const { image, nodeId } = context
  const { runtime, topic } = context.coordinators.groups
  const epochs = (): number[] =>
    image
      .topicByName(topic.name)
      ?.partitions.map(({ leader, leaderEpoch }) => (leader === nodeId ? leaderEpoch : Number.NaN)) ?? []
  const before = epochs()
  return async (groups, expected) => {
    const partitions = Array.from(groups.keys(), groupId => runtime.partitionOf(groupId))
    const { errorCode, errorMessage } = await changeMetadata(context, () => {
      const now = epochs()
      if (!image.mirrors.links.has(link.name) || partitions.some(index => now[index] !== before[index]))
        return apiError('NOT_COORDINATOR', 'its mirror or its coordinator in this cluster has changed')
      return [...groups]
        .filter(([groupId]) => expected === undefined || expected.get(groupId) === moveOf(image, link, groupId))
        .map(([groupId, group]): MetadataRecord => ({ type: 'mirror-group', link: link.name, groupId, group }))
    })
    return errorCode === 0 ? null : errorMessage
  }
}

/**
 * The error that makes a consumer wait. Every client retries it, and librdkafka retries no other coordinator error of
 * OffsetFetch. The message omits the reason, which can name the source's brokers, or topics that the client may not
 * describe.
 */
function waitError({ name }: MirrorLink): CoordinatorError {
  const message = `the group cannot move to this cluster yet; see streambus mirror status ${name}`
  return new CoordinatorError('COORDINATOR_LOAD_IN_PROGRESS', message)
}
