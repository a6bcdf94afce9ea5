// Imports the offsets of the source's groups until they move to this cluster. Routes that work to their coordinators.

import { sleep, waitAtMost } from '@streambus/base/scheduling'
import { listGroups } from '@streambus/client'
import {
  exportQueueStateApi,
  type Input,
  type MoveMirrorGroupRequest,
  type MoveMirrorGroupResponse
} from '@streambus/protocol'
import { apiError, NO_ERROR } from '../../controller/command-queue.ts'
import type { GroupUse } from '../../coordinator/group/group-gate.ts'
import { brokerCalls, leaderOf } from '../../partition-access/cluster-access.ts'
import { unwrap } from '../../partition-access/partition-access.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { GroupOffsets, ImportRequest, StagedSection, StageRequest } from '../../rpc/mirror/group-shapes.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { servicesOf } from '../../rpc/other-brokers.ts'
import { QUEUE_STATE_VERSION, type RpcHandlers } from '../../rpc/table.ts'
import { type Blocker, command } from '../blockers.ts'
import type { MirrorContext } from '../context.ts'
import { type MirroredTopic, topicsOf } from '../context.ts'
import type { Copier } from '../copy/copier.ts'
import { unknownMirror } from '../link/definition.ts'
import { Workers } from '../workers.ts'
import { unknownGroups } from './blockers.ts'
import { admitWithDeletedMirrors, forceMoveWithoutMirror } from './deleted-mirrors.ts'
import { ensureCoordinators, GroupSync } from './group-sync.ts'
import { followedTopics, isImported } from './local-groups.ts'
import { followsGroups, selectorOf } from './selection.ts'
import { readGroups } from './source-groups.ts'

const COORDINATOR_TIMEOUT_MS = 12_000
/** How long one RPC waits for a check. Checking thousands of groups can outlast the RPC timeout, so callers poll. */
const POLL_MS = 3_000
const RUNNING: MirrorProblem = { kind: 'running', subject: '', message: '' }
/** How long a promotion waits for offsets that are about to arrive, such as those of a standby's next cut. */
const CATCH_UP_MS = 3_000
const CATCH_UP_RETRY_MS = 200
/** How long a cut waits for a coordinator. After that, the cut lacks the state of that coordinator's queues. */
const STAGE_TIMEOUT_MS = 1_500

export class Groups {
  readonly services: Partial<RpcHandlers> = {
    importMirrorOffsets: request => this.#handle(request),
    stageQueues: request => this.#stage(request)
  }
  readonly workers: Workers<GroupSync>
  readonly #context: MirrorContext
  /** The checks of promotions on this coordinator, until their callers have the result or stop polling. */
  readonly #runs = new Map<string, { readonly result: Promise<Blocker[]>; readonly polledMs: number }>()
  #runCount = 0

  constructor(context: MirrorContext, copier: Pick<Copier, 'progress'>) {
    this.#context = context
    this.workers = new Workers(context, () => new GroupSync(context, copier))
  }

  /** Returns a function that says whether any mirror imports the group's offsets in a topic. */
  importedTopics(groupId: string): (topic: string) => boolean {
    const { image, coordinators } = this.#context
    const shard = coordinators.groups.runtime.shardOf(groupId)
    const imports = [...image.mirrors.links.values()]
      .filter(link => !link.isPromoted && selectorOf(link).hasGroup(groupId))
      .map(link => ({ link, follows: followedTopics(image, link, shard, groupId) }))
    return topic => imports.some(({ link, follows }) => isImported(link, image.topicByName(topic)) && follows(topic))
  }

  /** See `GroupGate.admit`. */
  async admit(use: GroupUse): Promise<void> {
    const { image, coordinators } = this.#context
    const hasMoved = ({ name }: MirrorLink): boolean =>
      coordinators.groups.coordinator.gate.moveOf(name, use.groupId) !== undefined
    const movedIn: MirrorLink[] = []
    for (const link of image.mirrors.links.values()) {
      if (selectorOf(link).hasGroup(use.groupId)) await this.workers.of(link).mover.admit(link, use)
      if (hasMoved(link)) movedIn.push(link)
    }
    if (image.mirrors.deletedLinks.size > 0) await admitWithDeletedMirrors(this.#context, use)
    // One mirror may have forgotten its move while the request waited for another.
    if (!movedIn.every(hasMoved)) await this.admit(use)
  }

  async move({ name, groupId, isForced }: MoveMirrorGroupRequest): Promise<Input<MoveMirrorGroupResponse>> {
    const { image, peers } = this.#context
    await peers.isUpToDate()
    const link = image.mirrors.links.get(name)
    if (link === undefined) return isForced ? forceMoveWithoutMirror(this.#context, name, groupId) : unknownMirror(name)
    if (groupId === '' || !selectorOf(link).hasGroup(groupId))
      return apiError(
        'INVALID_GROUP_ID',
        `mirror ${name} does not select group "${groupId}", so it can run here without its offsets; to import them, run ${command(`mirror alter ${name} --groups PATTERN`)}`
      )
    if (!followsGroups(image, link))
      return apiError(
        'INVALID_REQUEST',
        `mirror ${name} is promoted or being switched, so every group can already run here`
      )
    const [problem] = await this.#send(link, isForced ? 'force-move' : 'move', [groupId])
    if (problem === undefined) return NO_ERROR
    return apiError(
      problem.kind === 'groups-unknown' ? 'COORDINATOR_NOT_AVAILABLE' : 'INVALID_REQUEST',
      problem.message
    )
  }

  /** Reads the committed offsets in the mirror's topics, for a cut. Omits the groups that the source denies. */
  async readSource(link: MirrorLink): Promise<readonly GroupOffsets[]> {
    const { image, source } = this.#context
    const includes = selectorOf(link).hasGroup
    const known = topicsOf(image, link.name)
      .flatMap(({ cut }) => cut?.groups ?? [])
      .filter(({ groupId }) => includes(groupId))
    const groups = await readGroups(source(link), { includes, known, requiresAll: true })
    return groups.flatMap(({ groupId, isShareGroup, offsets: all }) => {
      const offsets = all.flatMap(({ topic: name, partition: index, offset, metadata = '' }) => {
        const topic = image.topicByName(name)
        return isImported(link, topic) ? [{ topicId: topic.id, index, offset, metadata }] : []
      })
      return offsets.length === 0 ? [] : [{ groupId, isShareGroup, offsets }]
    })
  }

  /**
   * Makes the coordinators read the state of the source's queues, before a cut reads its offsets. That state consists
   * of *sections*: the progress in one partition, or the schedules. The coordinators keep the `needed` sections, which
   * earlier cuts name. Resolves with undefined if one of the clusters cannot copy queues.
   */
  async stageQueues(
    link: MirrorLink,
    needed: readonly Pick<StagedSection, 'groupId' | 'digest'>[]
  ): Promise<StagedSection[] | undefined> {
    const { nodeId, clock, image, source, peers, coordinators } = this.#context
    const { topic, runtime } = coordinators.groups
    if (image.protocolVersion < QUEUE_STATE_VERSION || link.groups === '') return undefined
    if ((await source(link).any()).versionOf(exportQueueStateApi) === null) return undefined
    const listed = await listGroups(source(link))
    const shareGroups = listed.filter(({ groupId, type }) => type === 'share' && selectorOf(link).hasGroup(groupId))
    if (shareGroups.length > 0) await ensureCoordinators(this.#context)
    const leaders = image.topicByName(topic.name)?.partitions.map(({ leader }) => leader) ?? []
    const broker = brokerCalls(nodeId, servicesOf(this.services), peers)
    const responses = Array.from(new Set(leaders.filter(id => id >= 0)), async brokerId => {
      const isOwn = ({ groupId }: { readonly groupId: string }): boolean =>
        leaders[runtime.partitionOf(groupId)] === brokerId
      const groupIds = shareGroups.filter(isOwn).map(({ groupId }) => groupId)
      const keptDigests = [...new Set(needed.filter(isOwn).map(({ digest }) => digest))]
      const staging = broker(brokerId)('stageQueues', [{ link: link.name, groupIds, keptDigests }]).catch(() => [])
      return ((await waitAtMost(clock, STAGE_TIMEOUT_MS, staging)) ?? []).filter(isOwn)
    })
    return (await Promise.all(responses)).flat()
  }

  /** Makes every coordinator import the offsets of a standby's stored cut now. Resolves with what failed. */
  importCut(link: MirrorLink): Promise<readonly MirrorProblem[]> {
    return this.#send(link, 'import-cut', [])
  }

  /** Imports the source's offsets now, unless `isDryRun`. Resolves with what blocks the promotion of `topics`. */
  async synchronize(
    link: MirrorLink,
    topics: readonly MirroredTopic[],
    isDryRun: boolean
  ): Promise<readonly Blocker[]> {
    const { clock } = this.#context
    const deadlineMs = clock.monotonicMs() + (isDryRun ? 0 : CATCH_UP_MS)
    for (;;) {
      const problems = await this.#send(
        link,
        isDryRun ? 'check' : 'import',
        topics.map(({ id }) => id)
      )
      const isTransient = problems.every(({ kind }) => kind === 'group-behind' || kind === 'groups-unknown')
      if (problems.length === 0 || !isTransient || clock.monotonicMs() >= deadlineMs) return problems
      await sleep(clock, CATCH_UP_RETRY_MS)
    }
  }

  /** Sends a move to the group's coordinator, and any other action to all coordinators. */
  async #send(link: MirrorLink, action: ImportRequest['action'], subjects: readonly string[]): Promise<Blocker[]> {
    if (link.groups === '') return []
    const { nodeId, clock, image, data, peers, coordinators } = this.#context
    const { topic, runtime } = coordinators.groups
    const broker = brokerCalls(nodeId, servicesOf(this.services), peers)
    try {
      await ensureCoordinators(this.#context)
      const isMove = action === 'move' || action === 'force-move'
      const run =
        action === 'check' || action === 'import' ? { runId: `${nodeId} ${clock.wallMs()} ${this.#runCount++}` } : {}
      const found = new Map<string, Blocker>()
      let pending = isMove
        ? subjects.map(groupId => runtime.partitionOf(groupId))
        : Array.from({ length: topic.partitionCount }, (_, index) => index)
      while (pending.length > 0) {
        const outcomes = await data.router.each(
          pending,
          { locate: index => leaderOf(image, topic.name, index), timeoutMs: COORDINATOR_TIMEOUT_MS },
          async (brokerId, partitions) => {
            const problems = await broker(brokerId)('importMirrorOffsets', [
              { link: link.name, action, partitions, subjects, ...run }
            ])
            return partitions.map(() => problems)
          }
        )
        const results = outcomes.map(unwrap)
        pending = pending.filter((_, position) => results[position]?.[0]?.kind === RUNNING.kind)
        for (const problem of [...new Set(results)].flat())
          if (problem.kind !== RUNNING.kind) found.set(problem.message, problem as Blocker)
      }
      return [...found.values()]
    } catch (error) {
      return [unknownGroups(error)]
    }
  }

  async #stage(request: StageRequest): Promise<StagedSection[]> {
    const link = this.#context.image.mirrors.links.get(request.link)
    return link === undefined ? [] : this.workers.of(link).queues.stage(link, request)
  }

  async #handle(request: ImportRequest): Promise<MirrorProblem[]> {
    const { clock, image, peers, coordinators } = this.#context
    const isUpToDate = await peers.isUpToDate()
    const active = coordinators.groups.runtime.activePartitions()
    const link = image.mirrors.links.get(request.link)
    if (!isUpToDate || link === undefined || request.partitions.some(index => !active.includes(index)))
      throw new CoordinatorError('COORDINATOR_LOAD_IN_PROGRESS', 'a group coordinator of this cluster is not ready')
    const start = (): Promise<Blocker[]> =>
      this.workers
        .of(link)
        .handle(link, request)
        .catch((error: unknown) => [unknownGroups(error)])
    if (request.runId === undefined) return start()
    const polledMs = clock.monotonicMs()
    for (const [key, run] of this.#runs) if (polledMs - run.polledMs > COORDINATOR_TIMEOUT_MS) this.#runs.delete(key)
    const key = `${request.runId} ${request.partitions.join()}`
    const result = this.#runs.get(key)?.result ?? start()
    this.#runs.set(key, { result, polledMs })
    const blockers = await waitAtMost(clock, POLL_MS, result)
    if (blockers === undefined) return [RUNNING]
    this.#runs.delete(key)
    return blockers
  }
}
