// A planner turns a change requested in the console into a preview and a function that applies it. This file defines
// the planners' inputs from the broker, and their shared authorization and error checks.
import type { Clock } from '@streambus/base'
import { errorByCode } from '@streambus/protocol'
import type { ScramName } from '@streambus/wire-client'
import { CLUSTER_NAME, type Operation, type ResourceType } from '../acl/rule.ts'
import type { RuleSet } from '../acl/rule-set.ts'
import { ChangeRejected, type QueueName, type QuotaEntity, type ReassignmentList } from '../changes/changes.ts'
import type { GroupOffset } from '../changes/offset-reset.ts'
import type { Candidate } from '../cluster/replica-plan.ts'
import type { DeadJobs } from '../jobs/job-details.ts'
import type { ConfigChange } from '../requests/configs.ts'
import type { Registry } from '../requests/schemas.ts'
import type { ResourceResult, Sender } from '../requests/sender.ts'
import type { ReplicaSizeSource } from './replica-sizes.ts'

export interface PartitionImage {
  readonly index: number
  readonly leader: number
  readonly replicas: readonly number[]
  readonly adding?: readonly number[]
  readonly removing?: readonly number[]
  /** Whether balancing may move the partition. Otherwise it is pinned. */
  readonly isMovable?: boolean
}

export interface TopicImage {
  readonly id: string
  readonly name: string
  readonly partitions: readonly PartitionImage[]
}

/** The part of the broker's metadata image that the planners read. */
export interface MetadataImage {
  readonly brokers: ReadonlyMap<number, Candidate & { readonly isFenced: boolean; readonly isFull?: boolean }>
  readonly acls: RuleSet
  readonly quotas: { all(): Iterable<{ readonly entity: QuotaEntity; readonly values: ReadonlyMap<string, number> }> }
  readonly scramUsers: {
    mechanismsOf(user: string): readonly ScramName[]
    find(user: string, mechanism: ScramName): { readonly salt: string } | undefined
  }
  topics(): Iterable<TopicImage>
  topicByName(name: string): TopicImage | undefined
  configsOf(type: 'broker', name: string): ReadonlyMap<string, string>
}

/** Topic properties that only the broker can compute. The topics and partitions passed in come from its own image. */
export interface TopicRules {
  isInternal(name: string): boolean
  /** The configs that a user has set on the topic. */
  overridesOf(topic: TopicImage): ReadonlyMap<string, string>
  /** The effective configs with these overrides. Without `topic`, those of a new topic. */
  effectiveConfigs(overrides: ReadonlyMap<string, string>, topic?: TopicImage): readonly ConfigChange[]
  minInSyncOf(topic: TopicImage): number | null
  canCancelReassignment(topic: TopicImage, partition: PartitionImage): boolean
}

/** How the planners reach the leaders and the coordinator of a job queue. */
export interface QueueAccess {
  readonly clock: Clock
  /** Sends Kafka requests to that broker, as the caller. Rejects if the broker does not respond. */
  senderTo(brokerId: number): Pick<Sender, 'send'>
  /** −1 if the group has no coordinator now. */
  coordinatorOf(groupId: string): number
  /** Whether the share group has state for the topic. */
  exists(queue: QueueName): Promise<boolean>
  configsOf(groupId: string): ReadonlyMap<string, string>
  deadJobs(queue: QueueName): DeadJobs
}

type AccessCheck = (operation: Operation, type: ResourceType, name: string) => boolean

/** The inputs of the planners for one request of one caller. */
export interface TaskContext {
  readonly image: MetadataImage
  readonly clock?: Clock
  readonly topicRules: TopicRules
  readonly settings: {
    readonly 'authorizer.class.name': string
    readonly 'allow.everyone.if.no.acl.found': boolean
    readonly 'delete.topic.enable': boolean
  }
  readonly superUsers: ReadonlySet<string>
  readonly principal: string
  /** Sends Kafka requests as `principal`. */
  readonly sender: Sender
  /** Authorizes `principal` as a Kafka request would. `isAllowed` counts and audits a denial; `wouldAllow` does not. */
  readonly access: { readonly isAllowed: AccessCheck; readonly wouldAllow: AccessCheck }
  /** Sends requests to the schema registry's REST API as `principal`. */
  readonly registry: Registry
  /** Authorizes an HTTP request, for which a role or token can take the place of an ALLOW ACL. */
  readonly isAllowedOverHttp: AccessCheck
  readonly replicaSizes: ReplicaSizeSource
  /** The status of automatic balancing; undefined if the cluster does not support it. */
  readonly balance?: () => ReassignmentList['balance']
  /** Requests to a group's coordinator, which the planner must authorize. A string result is an error message. */
  readonly groups: {
    committedOffsets(groupId: string): Promise<readonly GroupOffset[] | string | null>
    /** Deletes the offsets of one topic, or the whole group for null. */
    delete(groupId: string, topic: string | null): Promise<string | null>
  }
  /** Absent if the caller of the planners offers no changes of job queues. */
  readonly queues?: QueueAccess
  /** False when planning in order to apply the change, which makes a validate-only request unnecessary. */
  readonly isPreview: boolean
}

/** Throws ChangeRejected with every distinct error among the results. */
export function requireSuccess(results: readonly ResourceResult[]): void {
  const failures = results.filter(({ errorCode }) => errorCode !== 0)
  if (failures.length === 0) return
  const names = failures.map(({ errorCode }) => errorByCode(errorCode).name)
  const isDenied = names.some(name => name.endsWith('_AUTHORIZATION_FAILED'))
  const isUncertain = names.some(name => name === 'NOT_CONTROLLER' || name === 'REQUEST_TIMED_OUT')
  const remedy = isUncertain ? ' The change may have been applied: check before you retry.' : ''
  throw new ChangeRejected(`${[...new Set(failures.map(errorText))].join('; ')}${remedy}`, isDenied ? 403 : 422)
}

export function errorText({ errorCode, errorMessage }: ResourceResult): string {
  const { name, message } = errorByCode(errorCode)
  return `${name}: ${errorMessage || message}`
}

/** Throws ChangeRejected if the ACLs deny the operation, so that a preview reveals nothing to that caller. */
export function requirePermission(
  { access, principal }: TaskContext,
  operation: Operation,
  type: ResourceType = 'CLUSTER',
  name: string = CLUSTER_NAME
): void {
  if (!access.isAllowed(operation, type, name)) throw authorizationError(principal, operation, type, name)
}

/** Also requires DESCRIBE_CONFIGS, which an ACL can deny separately, because a preview shows the current values. */
export function requireConfigAccess(context: TaskContext, type?: ResourceType, name?: string): void {
  requirePermission(context, 'ALTER_CONFIGS', type, name)
  requirePermission(context, 'DESCRIBE_CONFIGS', type, name)
}

export function authorizationError(
  principal: string,
  operation: Operation,
  type: ResourceType,
  name: string
): ChangeRejected {
  const resource = type === 'CLUSTER' ? 'the cluster' : `${type.toLowerCase()} ${name}`
  return new ChangeRejected(`The ACLs do not allow ${principal} the operation ${operation} on ${resource}.`, 403)
}

export function requireTopic({ image }: TaskContext, name: string): TopicImage {
  const topic = image.topicByName(name)
  if (topic === undefined) throw new ChangeRejected(`Topic ${name} does not exist.`, 404)
  return topic
}
