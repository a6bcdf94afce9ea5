// The operator's requests to a mirror. Each goes to a random broker, and is repeated until it succeeds.
import {
  type AlterMirrorRequest,
  type ApiSchema,
  alterMirrorApi,
  controlMirrorApi,
  type DescribeMirrorsResponse,
  describeMirrorsApi,
  type Input,
  promoteMirrorApi
} from '@streambus/protocol'
import { errorName } from '../../../../faults/safety/session.ts'
import type { SimCluster } from '../../sim-cluster.ts'
import { MIRROR } from '../sim-mirror.ts'
import type { Model } from './model.ts'
import { staleRecordProblem } from './records/skipped-offsets.ts'

export const TOPIC_PATTERN = 'app\\..*'
export const GROUP_PATTERN = '[^_].*'
const THROTTLED_BYTES_PER_SECOND = 30_000

interface Result {
  readonly errorCode: number
  readonly errorMessage: string | null
}

export function control(
  model: Model,
  action: 'pause' | 'resume' | 'recopy' | 'acknowledge',
  topics: string[] | null = null
): Promise<void> {
  // A recopy cannot tell which topics a moved share group reads.
  const isForced = action === 'recopy' && model.has('queues')
  return model.eventually('CONTROL_FAILS', () =>
    attempt(model.secondary, controlMirrorApi, { name: MIRROR, action, topics, isForced })
  )
}

export function alter(model: Model, change: Partial<Input<AlterMirrorRequest>>): Promise<void> {
  const {
    bootstrap = [],
    credentials = null,
    isStandby = false
  } = model.secondary.image.mirrors.links.get(MIRROR) ?? {}
  const definition = { name: MIRROR, bootstrap, credentials, isStandby, topics: TOPIC_PATTERN, ...change }
  const request = { ...definition, isNew: false, changedFields: Object.keys(change) }
  return model.eventually('CONTROL_FAILS', () => attempt(model.secondary, alterMirrorApi, request))
}

/** Null restores the seed's own throttle. */
export function throttle(model: Model, bytesPerSecond: number | null): Promise<void> {
  return alter(model, { bytesPerSecond: bytesPerSecond ?? throttleOf(model) })
}

export function throttleOf(model: Model): number {
  return model.has('throttle') ? THROTTLED_BYTES_PER_SECOND : -1
}

export function promote(
  model: Model,
  cluster: SimCluster,
  isForced: boolean,
  topics: string[] | null = null
): Promise<void> {
  return model.eventually('NOT_PROMOTED', () => attempt(cluster, promoteMirrorApi, { name: MIRROR, topics, isForced }))
}

/** The new mirror must continue the topics. An attempt to drop the standby's cuts must not block their readers. */
export async function redefine(model: Model): Promise<void> {
  const { primary, secondary } = model
  const exists = (): boolean => secondary.image.mirrors.links.has(MIRROR)
  model.count('re-created mirrors')
  await model.eventually('CONTROL_FAILS', async () => {
    const problem = await attempt(secondary, controlMirrorApi, { name: MIRROR, action: 'delete', topics: null })
    return exists() ? (problem ?? 'the mirror still exists') : null
  })
  // The topics of a deleted mirror can be promoted at any time.
  await model.eventually('STALE_RECORDS', () => staleRecordProblem(model, secondary, secondary.image.topics()))
  await model.pause(2_000)
  const definition = {
    name: MIRROR,
    bootstrap: primary.bootstrap,
    topics: TOPIC_PATTERN,
    groups: GROUP_PATTERN,
    isStandby: model.has('standby')
  }
  if ([...secondary.image.topics()].some(({ cut }) => cut !== undefined))
    await attempt(secondary, alterMirrorApi, { ...definition, isStandby: false })
  await model.eventually('CONTROL_FAILS', () => (exists() ? null : attempt(secondary, alterMirrorApi, definition)))
}

/** Waits until the mirror's status is `expected`. */
export function expectStatus(
  model: Model,
  cluster: SimCluster,
  expected: string,
  isExpected: (status: DescribeMirrorsResponse['mirrors'][number]) => boolean
): Promise<void> {
  return model.eventually('WRONG_STATUS', async () => {
    const [status] = (await cluster.send(describeMirrorsApi, { name: MIRROR }, model.random.pick(cluster.ids))).mirrors
    return status !== undefined && isExpected(status)
      ? null
      : `the status does not show ${expected}: ${JSON.stringify({ problems: status?.problems, topics: status?.topics })}`
  })
}

/** Resolves with the error, or null. */
async function attempt<Req, Res extends Result>(
  cluster: SimCluster,
  api: ApiSchema<Req, Res>,
  body: Input<Req>
): Promise<string | null> {
  const problem = await cluster.send(api, body, cluster.random.pick(cluster.ids)).then(
    ({ errorCode, errorMessage }) => (errorCode === 0 ? null : `${errorName(errorCode)}: ${errorMessage}`),
    (error: Error) => error.message
  )
  cluster.trace.add(`${api.name} ${JSON.stringify(body)}: ${problem ?? 'done'}`)
  return problem
}
