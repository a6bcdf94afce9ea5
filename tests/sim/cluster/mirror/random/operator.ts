// The operator's requests to a mirror. Each goes to a random broker, and is repeated until it succeeds.
import {
  type ApiSchema,
  controlMirrorApi,
  type DescribeMirrorsResponse,
  describeMirrorsApi,
  type Input,
  promoteMirrorApi
} from '@streambus/protocol'
import { errorName } from '../../../../safety/session.ts'
import type { SimCluster } from '../../sim-cluster.ts'
import { MIRROR } from '../sim-mirror.ts'
import type { Model } from './model.ts'

interface Result {
  readonly errorCode: number
  readonly errorMessage: string | null
}

export function control(
  model: Model,
  action: 'pause' | 'resume' | 'recopy',
  topics: string[] | null = null
): Promise<void> {
  return model.eventually('CONTROL_FAILS', () =>
    attempt(model.secondary, controlMirrorApi, { name: MIRROR, action, topics })
  )
}

export function promote(
  model: Model,
  cluster: SimCluster,
  isForced: boolean,
  topics: string[] | null = null
): Promise<void> {
  return model.eventually('NOT_PROMOTED', () => attempt(cluster, promoteMirrorApi, { name: MIRROR, topics, isForced }))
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
