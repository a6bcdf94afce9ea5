// Handles ReverseMirror, whose actions turn a primary into the standby of its former standby.
import { readMirrorInventory, viaAnyBroker } from '@streambus/admin'
import type { Input, ReverseMirrorRequest, ReverseMirrorResponse } from '@streambus/protocol'
import { type ApiError, apiError, NO_ERROR } from '../../controller/command-queue.ts'
import { linkRemoval } from '../../metadata/mirror-table.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import { asOutcome } from '../../partition-access/partition-access.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { RpcHandlers } from '../../rpc/table.ts'
import { command } from '../blockers.ts'
import { changeMetadata, type MirrorContext, topicsOf } from '../context.ts'
import type { Copier } from '../copy/copier.ts'
import { type CopyResult, errorText } from '../link/copy-result.ts'
import { unknownMirror } from '../link/definition.ts'
import type { Links } from '../link/links.ts'
import { willNeedSuperUser } from '../link/privileged-users.ts'
import { deniedTopics, topicSelector } from '../link/topics.ts'
import { readInheritedUsers } from '../link/users.ts'
import { indexProgress } from '../promotion/checks.ts'
import { type Comparison, changeOf, compare, continuationRecords, type TopicChange } from './continuation.ts'
import { demotedTopics, demotionRecords, isReversed, isReversing, releaseRecord, unsettledReason } from './demotion.ts'
import { groupOffsetHandlers, lowerGroupOffsets } from './group-offsets.ts'
import { describeTopics, type StandbyTopic } from './standby-topics.ts'

const NEEDS_SUPER_USER =
  "the standby has no authorizer, and will store the primary's SCRAM users; add the mirror's user to its super.users"

interface ReverserParts {
  readonly copier: Copier
  readonly links: Links
}
interface Inheritance {
  readonly link: MirrorLink
  readonly userRecords: readonly MetadataRecord[]
}
type Outcome = ApiError & Partial<Pick<ReverseMirrorResponse, 'waitsFor' | 'topics' | 'changes' | 'blockers'>>

const PRIMARY_ACTIONS: ReadonlySet<string> = new Set(['check', 'demote', 'switch', 'rejoin'])

/**
 * The CLI sends the actions, so neither cluster needs the permission to change the other. Each can be repeated.
 * - To the standby: `describe` lists its topics, and `fence` stops a promotion that is still running its checks.
 * - To the primary: `check` is a dry run, `demote` makes its topics read-only, and `cancel` undoes that.
 * - To the primary, after the promotion: `switch` starts the reverse mirror. `rejoin` first saves extra records.
 */
export class Reverser {
  readonly services: Partial<RpcHandlers>
  readonly #context: MirrorContext
  readonly #parts: ReverserParts

  constructor(context: MirrorContext, parts: ReverserParts) {
    this.#context = context
    this.#parts = parts
    this.services = groupOffsetHandlers(context)
  }

  async reverse(request: ReverseMirrorRequest): Promise<Input<ReverseMirrorResponse>> {
    const outcome = await this.#run(request).catch((error: unknown) => waitFor(asOutcome(error).message))
    return { topics: [], changes: [], ...outcome }
  }

  async #run(request: ReverseMirrorRequest): Promise<Outcome> {
    const context = this.#context
    const { name, action } = request
    if (!(await context.peers.isUpToDate())) return waitFor('the active controller is unreachable')
    if (PRIMARY_ACTIONS.has(action)) return this.#runOnPrimary(request)
    if (action === 'cancel') return changeMetadata(context, () => this.#cancellationRecords(name))
    if (action === 'fence') return changeMetadata(context, () => this.#fenceRecords(name))
    if (action !== 'describe') return apiError('INVALID_REQUEST', 'the action is unknown')
    const link = context.image.mirrors.links.get(name)
    return link === undefined ? unknownMirror(name) : { ...NO_ERROR, topics: await describeTopics(context, link) }
  }

  async #runOnPrimary({ name, action, definition, standbyClusterId, topics }: ReverseMirrorRequest): Promise<Outcome> {
    const { image, nodeId } = this.#context
    const { links, copier } = this.#parts
    if (definition === null) return apiError('INVALID_REQUEST', 'the definition of the reverse mirror is missing')
    const isPromoted = topics.every(({ state }) => state === 'promoted' || state === '')
    if (isPromoted && isReversed(image, name, standbyClusterId, topics)) return NO_ERROR
    if (!isPromoted && (action === 'switch' || action === 'rejoin'))
      return apiError('INVALID_REQUEST', 'the standby has not been promoted')
    const fields: Omit<typeof definition, symbol> = definition
    const dryRun = { ...fields, name, isNew: !image.mirrors.links.has(name), validateOnly: true }
    const link = await links.resolve(dryRun)
    if ('errorCode' in link) {
      const remedy = `its source is the standby; --from and --credentials set how broker ${nodeId} of the primary reaches it`
      return { ...link, errorMessage: `the reverse mirror: ${link.errorMessage} (${remedy})` }
    }
    if (link.sourceClusterId !== standbyClusterId)
      return apiError(
        'INCONSISTENT_CLUSTER_ID',
        `${link.bootstrap.join()} is not the standby, cluster ${standbyClusterId}: correct --from`
      )
    if (action === 'check') {
      const plan = demotionRecords(image, link, topics)
      const { findings } = await links.alter(dryRun)
      // The dry run does not check the ACLs of topics that already exist here.
      const names = topics.map(topic => topic.name)
      const denied = await deniedTopics(this.#context.source(link), names).catch(errorText)
      if (typeof denied === 'string') return waitFor(`the standby's topics cannot be read: ${denied}`)
      const denials = [...findings, ...denied].filter(({ outcome }) => outcome === 'denied').map(reverseDenial)
      const needsSuperUser = !isPromoted && (await willNeedSuperUser(this.#context, link).catch(errorText))
      if (typeof needsSuperUser === 'string') return waitFor(`the standby's settings cannot be read: ${needsSuperUser}`)
      if (needsSuperUser) denials.push(reverseDenial({ message: NEEDS_SUPER_USER }))
      const errors = 'errorCode' in plan ? [plan, ...denials] : denials
      if (errors[0] !== undefined)
        return { ...errors[0], blockers: [...new Set(errors.map(each => each.errorMessage ?? ''))] }
      return { ...NO_ERROR, changes: isPromoted ? this.#changes(link, await this.#compare(topics)) : [] }
    }
    const result = await changeMetadata(this.#context, () => demotionRecords(image, link, topics))
    if (result.errorCode !== 0) return result
    const progressOf = indexProgress(await copier.progress(name))
    const unsettled = (): string | null => unsettledReason(demotedTopics(image, name), progressOf)
    if (action === 'demote' || unsettled() !== null) return waitFor(unsettled())
    const inheriting = await this.#inheritance(link).catch(errorText)
    if (typeof inheriting === 'string') return waitFor(`the new primary's mirror cannot be read: ${inheriting}`)
    return this.#follow(inheriting, await this.#compare(topics), unsettled, action === 'rejoin')
  }

  /**
   * The ACLs, quotas and users that the standby had copied count as copies here. Otherwise one that the new primary
   * has deleted since its promotion would stay, and be in force again after the next failover.
   */
  async #inheritance(link: MirrorLink): Promise<Inheritance> {
    const inventory = await readMirrorInventory(viaAnyBroker(this.#context.source(link)))
    const { aclDigests = [], quotaDigests = [] } = inventory?.mirrors.find(({ name }) => name === link.name) ?? {}
    return { link: { ...link, aclDigests, quotaDigests }, userRecords: await readInheritedUsers(this.#context, link) }
  }

  /** Starts the reverse mirror for all topics in one metadata batch. */
  async #follow(
    { link, userRecords }: Inheritance,
    comparisons: ReadonlyMap<string, Comparison>,
    unsettled: () => string | null,
    maySave: boolean
  ): Promise<Outcome> {
    const context = this.#context
    const { name } = link
    let changes = this.#changes(link, comparisons)
    const rewoundNames = new Set(changes.filter(({ outcome }) => outcome === 'rewound').map(({ topic }) => topic))
    const truncations = [...comparisons]
      .filter(([, { standby }]) => maySave && rewoundNames.has(standby.name))
      .map(([topicId, { standby }]) => ({ topicId, endOffsets: standby.partitions.map(each => each.endOffset) }))
    const groupProblem = await lowerGroupOffsets(context, truncations)
    if (groupProblem !== null) return waitFor(groupProblem)
    const result = await changeMetadata(context, () => {
      if (!isReversing(context.image, name) || unsettled() !== null)
        return apiError('REQUEST_TIMED_OUT', 'a partition leader or the mirror has changed meanwhile')
      changes = this.#changes(link, comparisons)
      // Removing the link forgets any groups that were recorded as moved.
      const records: MetadataRecord[] = [null, link].map(each => ({ type: 'mirror-link', name, link: each }))
      for (const record of userRecords) records.push(record)
      for (const topic of demotedTopics(context.image, name)) {
        const comparison = comparisons.get(topic.id)
        const change = comparison === undefined ? null : changeOf(context, topic, comparison)
        if (change !== null && !maySave) {
          const remedy = `run \`streambus mirror rejoin ${name}\`, which saves the records`
          return apiError('POLICY_VIOLATION', `the source's ${topic.name} differs, because ${change.reason}: ${remedy}`)
        }
        const plan = comparison
          ? continuationRecords(context, topic, comparison.standby, change)
          : [releaseRecord(topic)]
        if ('errorCode' in plan) return plan
        records.push(...plan)
      }
      return records
    })
    if (result.errorCode !== 0) return result
    for (const { topic, reason, savedTopic } of changes) {
      if (savedTopic === null) continue
      const fields = { event: 'mirror_topic_saved', mirror: name, topic, saved_topic: savedTopic, reason }
      context.log.warn('a topic of the old primary was renamed, and is copied again', fields)
    }
    return { ...result, changes }
  }

  /** By the id of the local topic. */
  async #compare(standbyTopics: readonly StandbyTopic[]): Promise<Map<string, Comparison>> {
    const comparisons = new Map<string, Comparison>()
    for (const standby of standbyTopics) {
      const topic = this.#context.image.topicByName(standby.name)
      if (topic !== undefined) comparisons.set(topic.id, await compare(this.#context, topic, standby))
    }
    return comparisons
  }

  #changes(link: MirrorLink, comparisons: ReadonlyMap<string, Comparison>): TopicChange[] {
    const isSelected = topicSelector(link)
    const local = { outcome: 'local', reason: 'the new primary does not have it', savedTopic: null, saved: [] }
    return [...this.#context.image.topics()].flatMap(topic => {
      const comparison = comparisons.get(topic.id)
      if (comparison !== undefined) return changeOf(this.#context, topic, comparison) ?? []
      return isSelected(topic.name) ? { topic: topic.name, ...local } : []
    })
  }

  #cancellationRecords(name: string): MetadataRecord[] | ApiError {
    const { image } = this.#context
    if (!image.mirrors.links.has(name)) return []
    if (!isReversing(image, name))
      return apiError(
        'INVALID_REQUEST',
        `no switch is in progress, and this cluster is a standby: to make it the primary, run ${command('-b PRIMARY mirror switch', name)}, or ${command('-b PRIMARY mirror promote --force', name)} if the other cluster is lost`
      )
    // The first removal keeps the mirror among `deletedLinks`. It has copied nothing, so the second one forgets it.
    return [...demotedTopics(image, name).map(releaseRecord), linkRemoval(name), linkRemoval(name)]
  }

  /** Rewrites the link, because a promotion begins only if the link has not changed during its checks. */
  #fenceRecords(name: string): MetadataRecord[] | ApiError {
    const { image } = this.#context
    const link = image.mirrors.links.get(name)
    if (link === undefined) return unknownMirror(name)
    if (link.isPromoted || topicsOf(image, name).some(({ mirror }) => mirror.promotion !== null)) {
      const remedy = `run ${command('mirror switch', name)}`
      return apiError(
        'POLICY_VIOLATION',
        `the standby's promotion has begun, so the switch can only be completed: ${remedy}`
      )
    }
    return [{ type: 'mirror-link', name, link: { ...link } }]
  }
}

/** Rewords a denial. Its "source" is the standby here, but the operator would take that word to mean the primary. */
function reverseDenial({ message }: Pick<CopyResult, 'message'>): ApiError {
  const text = message.replace('at the source', 'in the cluster of --bootstrap')
  return apiError('POLICY_VIOLATION', `the reverse mirror: ${text}`)
}

function waitFor(waitsFor: string | null): Outcome {
  return { ...NO_ERROR, waitsFor }
}
