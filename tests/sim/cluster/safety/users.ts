// The feature `sasl`: the clients of the workloads authenticate with SCRAM, and have only the ACLs of an application.
// Other clients, and the brokers, are super users.
import { createAcls } from '@streambus/admin'
import { scramUpsertion } from '@streambus/client'
import { alterUserScramCredentialsApi } from '@streambus/protocol'
import { retrying } from '../../../faults/safety/session.ts'
import { Pipeline } from '../../broker-parts.ts'
import { Violation } from '../../kit/violation.ts'
import { aclOf, changeAcls, type Right, requireAccepted } from '../acls.ts'
import { nameOf } from '../machine.ts'
import { Authentication, type ClientSession, scram } from '../parts.ts'
import type { ClientProcess, SimCluster } from '../sim-cluster.ts'
import type { Plan } from './plan.ts'

const LOGIN = { mechanism: 'SCRAM-SHA-256', username: 'application', password: 'simulated' } as const
const RIGHTS: readonly Right[] = [
  ['READ', 'TOPIC', '*'],
  ['WRITE', 'TOPIC', '*'],
  ['READ', 'GROUP', '*'],
  ['DESCRIBE_CONFIGS', 'GROUP', '*'],
  ['WRITE', 'TRANSACTIONAL_ID', '*']
]

/** Set by the seed that is running. */
let onRequest = (_session: ClientSession): void => {}

export class Users {
  readonly #cluster: SimCluster
  readonly #plan: Plan
  readonly #hosts = new Set<string>()

  constructor(cluster: SimCluster, plan: Plan) {
    this.#cluster = cluster
    this.#plan = plan
    onRequest = session => this.#requireLogin(session)
  }

  async create(): Promise<void> {
    const cluster = this.#cluster
    const session = cluster.session()
    const upsertions = [await scramUpsertion(LOGIN.username, LOGIN.mechanism, LOGIN.password)]
    await retrying(session, async () => {
      const connection = await session.client.any()
      requireAccepted((await connection.send(alterUserScramCredentialsApi, { deletions: [], upsertions })).results)
    })
    await changeAcls(
      cluster,
      createAcls,
      RIGHTS.map(right => aclOf(LOGIN.username, right))
    )
    await cluster.healed()
  }

  /** A client process of a workload. */
  session(): ClientProcess {
    if (!this.#plan.features.includes('sasl')) return this.#cluster.session()
    const process = this.#cluster.session(LOGIN)
    this.#hosts.add(process.name)
    return process
  }

  /** Simulated clients connect to the inter-broker listener, so their connections get the SASL state here. */
  #requireLogin(session: ClientSession): void {
    if (session.authentication !== null || !this.#hosts.has(session.host)) return
    const { machines, loop } = this.#cluster
    const { id, life, running } = [...machines.values()].find(each => nameOf(each.id) === session.advertised.host) ?? {}
    if (life == null || running == null) return
    const failed = (_: unknown, { message }: Error): void =>
      loop.fail(new Violation('LOGIN', `broker ${id} rejects the login of ${session.host}: ${message}`))
    session.authentication = new Authentication({
      rules: {
        mechanisms: [LOGIN.mechanism],
        frameBytesMax: 1_024,
        reauthMs: () => this.#plan.reauthMs,
        failureDelayMs: 0,
        begin: () => scram(LOGIN.mechanism, running.metadata.image.scramUsers)
      },
      clock: life,
      reporter: { succeeded() {}, failed, expired() {} },
      onAuthenticated: principal => void (session.principal = principal)
    })
  }
}

// oxlint-disable-next-line unbound-method -- it is applied to its object below
const { execute } = Pipeline.prototype
Pipeline.prototype.execute = function (this: Pipeline, frame, session, exchange) {
  onRequest(session)
  execute.call(this, frame, session, exchange)
}
