// What the planners of the console's admin tasks get from the broker, and their shared authorization and error checks.
import { ChangeRejected } from '@streambus/console'
import { errorByCode } from '@streambus/protocol'
import type { ConfigValues } from '../../../config/schema.ts'
import type { ConfigCatalogue } from '../../../handlers/config-catalogue.ts'
import type { MetadataImage, TopicImage } from '../../../metadata/image.ts'
import type { MinInSyncSetting } from '../../../metadata/min-in-sync.ts'
import type { LocalConnection } from '../../../net/pipeline/local-connection.ts'
import { CLUSTER_NAME, type Operation, type ResourceType } from '../../../security/acl/terms.ts'
import type { ReplicaSizeSource } from './replica-sizes.ts'

export interface RegistryResult {
  readonly status: number
  readonly body: unknown
}

/** For one request of one caller. */
export interface TaskContext {
  readonly image: MetadataImage
  readonly configs: ConfigCatalogue
  readonly settings: ConfigValues
  readonly minInSyncOf: (topic: TopicImage) => MinInSyncSetting
  readonly principal: string
  /** Sends Kafka requests as `principal`. */
  readonly connection: Pick<LocalConnection, 'send' | 'access'>
  /** Sends a request to the schema registry's REST API as `principal`. `target`: path and query. */
  readonly registry: (method: string, target: string, body?: unknown) => Promise<RegistryResult>
  /** The authorizer as HTTP requests see it, where a role or token may stand in for an ALLOW. */
  readonly isAllowedOverHttp: (operation: Operation, type: ResourceType, name: string) => boolean
  readonly replicaSizes: ReplicaSizeSource
  /** False while a change is being applied: the real request then validates it. */
  readonly isPreview: boolean
}

/** Every Kafka request that the planners send has this timeout. */
export const TIMEOUT_MS = 30_000

interface Result {
  readonly errorCode: number
  readonly errorMessage?: string | null
}

/** Throws ChangeRejected with every distinct error among the results. */
export function requireSuccess(results: readonly Result[]): void {
  const failed = results.filter(({ errorCode }) => errorCode !== 0)
  if (failed.length === 0) return
  const names = failed.map(({ errorCode }) => errorByCode(errorCode).name)
  const isDenied = names.some(name => name.endsWith('_AUTHORIZATION_FAILED'))
  const isUncertain = names.some(name => name === 'NOT_CONTROLLER' || name === 'REQUEST_TIMED_OUT')
  const remedy = isUncertain ? ' The change may have been applied: check before you retry.' : ''
  throw new ChangeRejected(`${[...new Set(failed.map(errorText))].join('; ')}${remedy}`, isDenied ? 403 : 422)
}

export function errorText({ errorCode, errorMessage }: Result): string {
  const { name, message } = errorByCode(errorCode)
  return `${name}: ${errorMessage || message}`
}

/** A preview must not reveal anything to a caller whom the handler would deny. */
export function requirePermission(
  { connection, principal }: TaskContext,
  operation: Operation,
  type: ResourceType = 'CLUSTER',
  name: string = CLUSTER_NAME
): void {
  if (!connection.access.isAllowed(operation, type, name)) throw denied(principal, operation, type, name)
}

/** A preview shows the current values. ALTER_CONFIGS implies DESCRIBE_CONFIGS, unless an ACL denies that. */
export function requireConfigAccess(context: TaskContext, type?: ResourceType, name?: string): void {
  requirePermission(context, 'ALTER_CONFIGS', type, name)
  requirePermission(context, 'DESCRIBE_CONFIGS', type, name)
}

export function denied(principal: string, operation: Operation, type: ResourceType, name: string): ChangeRejected {
  const resource = type === 'CLUSTER' ? 'the cluster' : `${type.toLowerCase()} ${name}`
  return new ChangeRejected(`The ACLs do not allow ${principal} the operation ${operation} on ${resource}.`, 403)
}

export function requireTopic({ image }: TaskContext, name: string): TopicImage {
  const topic = image.topicByName(name)
  if (topic === undefined) throw new ChangeRejected(`Topic ${name} does not exist.`, 404)
  return topic
}

/** '1 partition', '3 partitions'. */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}
