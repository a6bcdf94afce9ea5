// Starts real brokers from the pods that the StatefulSet controller creates, and follows docs/KUBERNETES.md with them.
import assert from 'node:assert/strict'
import { freePort } from '@streambus/testkit'
import type { ControlPlane } from './control-plane.ts'
import { ZONES } from './kubelet.ts'
import { assignLoadBalancer, issueCertificates } from './operators.ts'
import { ProcessRuntime } from './process-runtime.ts'
import { poll, Release, type Step } from './release.ts'

const RECORDS = 'a\nb\nc\n'
const PASSWORD = 'test password'
const LOGIN = ['sasl.mechanism=SCRAM-SHA-512', 'sasl.username=admin', `sasl.password=${PASSWORD}`]

class LiveRelease extends Release {
  readonly runtime: ProcessRuntime
  /** Options for every CLI call. */
  login: readonly string[] = []

  constructor(plane: ControlPlane, namespace: string) {
    const runtime = new ProcessRuntime(plane)
    super(plane, { namespace, name: 'bus-streambus' }, runtime)
    this.runtime = runtime
  }

  /** Runs the CLI in pod 0. */
  async cli(command: string, input?: string): Promise<string> {
    const [pod] = await this.kubelet.pods()
    assert.ok(pod)
    return this.runtime.exec(pod, [...this.login, ...command.split(' ')], input)
  }

  /** `HOST:PORT RACK` of each broker, as a client of `bootstrap` sees them. */
  async brokers(bootstrap: string): Promise<string[]> {
    const output = await this.cli(`--bootstrap ${bootstrap} --admin none --json cluster describe`)
    const { brokers } = JSON.parse(output) as { brokers: { host: string; port: number; rack: string | null }[] }
    return brokers.map(({ host, port, rack }) => `${host}:${port} ${rack}`).toSorted()
  }

  async isHealthyWith(ids: readonly number[]): Promise<void> {
    const status = JSON.parse(await this.cli('--json cluster status')) as {
      findings: unknown[]
      brokers: { id: number }[]
    }
    assert.deepEqual([status.findings, status.brokers.map(({ id }) => id)], [[], ids])
  }

  async hasRecords(options = ''): Promise<void> {
    assert.deepEqual(
      (await this.cli(`consume orders${options}`)).split('\n').toSorted(),
      RECORDS.split('\n').toSorted()
    )
  }
}

type Ports = Readonly<Record<'kafka' | 'brokers' | 'external' | 'metrics' | 'schemas', number>>

async function withRelease(
  plane: ControlPlane,
  namespace: string,
  use: (release: LiveRelease, ports: Ports) => Promise<void>
): Promise<void> {
  await plane.createNamespace(namespace)
  const kafka = await freePort([1, 2, 3, 4])
  const release = new LiveRelease(plane, namespace)
  try {
    await use(release, { kafka, brokers: kafka + 1, external: kafka + 2, metrics: kafka + 3, schemas: kafka + 4 })
  } finally {
    await release.kubelet.stop()
    await release.runtime.killAll()
  }
}

export function checkSecuredCluster(plane: ControlPlane, step: Step): Promise<void> {
  return withRelease(plane, 'secured', async (release, ports) => {
    await step('three brokers start with TLS, mTLS, SASL, racks, an external listener and monitoring', async () => {
      await release.kubectl('create', 'secret', 'generic', 'passwords', `--from-literal=admin=${PASSWORD}`)
      await release.upgrade({
        ports,
        updates: { minReadySeconds: 0 },
        rack: { enabled: true },
        tls: { enabled: true, issuerRef: { name: 'test' }, clientAuth: 'required' },
        sasl: { enabled: true },
        external: { enabled: true, host: 'kafka-{id}.example.test' },
        secretMounts: ['passwords'],
        apply: {
          topics: { orders: { partitions: 3, replicationFactor: 3, config: { 'retention.ms': 604_800_000 } } },
          users: { admin: { password: { file: '/etc/streambus/secrets/passwords/admin' } } }
        },
        monitoring: { serviceMonitor: { enabled: true }, rules: { enabled: true }, dashboards: { enabled: true } }
      })
      await issueCertificates(plane, 'secured')
      await release.rolledOut()
    })
    await step('the user and the topic of `apply` exist, and a client without a login is rejected', async () => {
      await assert.rejects(release.cli('--timeout 3000 topic list'))
      release.login = LOGIN.flatMap(each => ['-X', each])
      await poll(async () => assert.match(await release.cli('topic describe orders'), /retention\.ms/))
      await release.cli('produce orders', RECORDS)
    })
    await step('an external client sees the address and the zone of each broker, and consumes', async () => {
      const bootstrap = `kafka-1.example.test:${ports.external}`
      const expected = ZONES.map((zone, id) => `kafka-${id}.example.test:${ports.external} ${zone}`)
      assert.deepEqual(await release.brokers(bootstrap), expected)
      await release.hasRecords(` --bootstrap ${bootstrap}`)
    })
    await step('a changed setting restarts one broker at a time', async () => {
      const config = { 'log.retention.ms': 259_200_000 }
      assert.deepEqual(await release.deletedBy(() => release.upgrade({ config })), [2, 1, 0])
      assert.equal(release.kubelet.unreadyMax, 1)
      assert.match(await release.cli('config describe broker 0'), /log\.retention\.ms.*259200000/)
    })
    await step('the cluster returns with its records after all brokers were killed', async () => {
      await release.runtime.killAll()
      await release.deletedBy(() => release.kubectl('delete', 'pod', '--all', '--wait=false'))
      await release.hasRecords()
    })
    await step('a scale-down needs a login for its hook', async () => {
      await release.cli('cluster reassign orders --brokers 2 --replicas 1 --yes --watch')
      await assert.rejects(release.upgrade({ replicas: 2 }), /scaleDown\.clientSecretName/)
      const properties = `--from-literal=client.properties=${LOGIN.join('\n')}`
      await release.kubectl('create', 'secret', 'generic', 'login', properties)
      await release.deletedBy(() => release.upgrade({ replicas: 2, scaleDown: { clientSecretName: 'login' } }))
      await release.hasRecords()
    })
  })
}

export function checkGrowingCluster(plane: ControlPlane, step: Step): Promise<void> {
  return withRelease(plane, 'growing', async (release, ports) => {
    await step('a single broker starts', async () => {
      await release.deletedBy(() => release.upgrade({ ports, replicas: 1, updates: { minReadySeconds: 0 } }))
      await release.cli('produce orders', RECORDS)
    })
    await step('it grows to five brokers and keeps its records', async () => {
      assert.deepEqual(await release.deletedBy(() => release.upgrade({ replicas: 5 })), [0])
      await release.cli('cluster reassign orders --brokers 2,3,4 --replicas 3 --yes --watch')
      await release.hasRecords()
    })
    await step('a scale-down that would lower the replication factor fails and changes nothing', async () => {
      assert.deepEqual(
        await release.deletedBy(() => assert.rejects(release.upgrade({ replicas: 2 }), /pre-upgrade/)),
        []
      )
      await poll(() => release.isHealthyWith([0, 1, 2, 3, 4]))
    })
    await step('the rollback after a scale-down has timed out ends its Job, and keeps all brokers', async () => {
      await release.cli('config set broker default replica.rebalance.interval.ms=60000')
      const upgrade = (): Promise<string> => release.upgrade({ replicas: 3 }, '--atomic', '--timeout=20s')
      assert.deepEqual(await release.deletedBy(() => assert.rejects(upgrade, /rolled back/)), [])
      await release.kubectl('wait', '--for=condition=Failed', `job/${release.name}-pre-upgrade`)
      assert.doesNotMatch(await release.cli('cluster balance'), /leaving/)
      await release.cli('config delete broker default replica.rebalance.interval.ms')
      await poll(() => release.isHealthyWith([0, 1, 2, 3, 4]))
    })
    await step('a scale-down to three decommissions two brokers, and restarts no other', async () => {
      assert.deepEqual(new Set(await release.deletedBy(() => release.upgrade({ replicas: 3 }))), new Set([3, 4]))
      await poll(() => release.isHealthyWith([0, 1, 2]))
      await release.hasRecords()
    })
    await step('a decommissioned broker rejoins on its old volume', async () => {
      assert.deepEqual(await release.deletedBy(() => release.upgrade({ replicas: 4 })), [])
      await release.cli('cluster reassign orders --brokers 1,2,3 --yes --watch')
    })
    await step('a rollback decommissions it again', async () => {
      assert.deepEqual(await release.deletedBy(() => release.rollBack()), [3])
      await poll(() => release.isHealthyWith([0, 1, 2]))
      await release.hasRecords()
    })
    await step('an upgrade and a rollback that remove no broker succeed while all brokers are down', async () => {
      await release.runtime.killAll()
      await release.upgrade({ podDisruptionBudget: { enabled: false } })
      await release.rollBack()
    })
  })
}

export function checkDiscoveredAddresses(plane: ControlPlane, step: Step): Promise<void> {
  return withRelease(plane, 'addresses', async (release, ports) => {
    const bootstrap = `127.23.0.1:${ports.external}`
    await step('a broker waits for its load balancer and advertises it', async () => {
      await release.upgrade({ ports, replicas: 1, external: { enabled: true } })
      await poll(async () => assert.equal((await release.kubelet.pods())[0]?.status.conditions?.length, 1))
      const service = `/api/v1/namespaces/addresses/services/${release.name}-0-external`
      await assignLoadBalancer(plane, service, { hostname: 'balancer-0.example.test' })
      await release.rolledOut()
      assert.deepEqual(await release.brokers(bootstrap), [`balancer-0.example.test:${ports.external} null`])
    })
    await step('with NodePort it advertises its node and its node port', async () => {
      // Without kube-proxy the client reaches the broker only if both ports are equal.
      const external = { type: 'NodePort', firstNodePort: ports.external - 1 }
      await release.deletedBy(() => release.upgrade({ external }))
      assert.deepEqual(await release.brokers(bootstrap), [`${bootstrap} null`])
    })
  })
}
