// Times what a test suite repeats: starting an in-memory broker or cluster, and resetting it.
import { commitOffsets, withClient } from '@streambus/client'
import { startBroker, startCluster } from '@streambus/testkit'

/** One run of a scenario. Only the work that it passes to `timed` is measured. */
type Run = (timed: <T>(work: () => Promise<T>) => Promise<T>) => Promise<void>

export interface Scenario {
  readonly name: string
  /** Null if the scenario has no target duration. */
  readonly targetMs: number | null
  readonly run: Run
}

export interface Sample {
  readonly wallMs: number
  readonly cpuMs: number
}

export const SCENARIOS: readonly Scenario[] = [
  {
    name: 'broker',
    targetMs: 30,
    run: async timed => (await timed(() => startBroker({ memory: true }))).stop()
  },
  {
    name: 'cluster',
    targetMs: 300,
    run: async timed => (await timed(() => startCluster(3, { memory: true }))).stop()
  },
  {
    name: 'reset',
    targetMs: 10,
    async run(timed) {
      const broker = await startBroker({ memory: true, topics: { orders: { partitions: 3 } } })
      await broker.produce('orders', Array<string>(100).fill('one book'))
      await broker.produce('invoices', 'one invoice')
      await withClient({ bootstrap: broker.bootstrap, clientId: 'bench' }, client =>
        commitOffsets(client, 'billing', [{ topic: 'orders', partition: 0, offset: 1 }])
      )
      await timed(() => broker.reset())
      await broker.stop()
    }
  },
  {
    name: 'advanceTime',
    targetMs: null,
    async run(timed) {
      const broker = await startBroker({ memory: true, topics: ['orders'] })
      await broker.produce('orders', [{ value: 'one book' }])
      await timed(() => broker.advanceTime('8d'))
      await broker.stop()
    }
  }
]

/** The first run, which loads the modules, is not among the samples. */
export async function measure({ run }: Scenario, repeats: number): Promise<Sample[]> {
  const samples: Sample[] = []
  const timed = async <T>(work: () => Promise<T>): Promise<T> => {
    const [startMs, startCpu] = [performance.now(), process.cpuUsage()]
    const result = await work()
    const { user, system } = process.cpuUsage(startCpu)
    samples.push({ wallMs: performance.now() - startMs, cpuMs: (user + system) / 1000 })
    return result
  }
  for (let count = 0; count <= repeats; count++) await run(timed)
  return samples.slice(1)
}
