// `streambus/vitest`: fixtures for `test.extend`. They are plain objects, so the package does not depend on Vitest.
import { checkFields, oneOf } from './check-options.ts'
import { type StartOptions, startBroker, type TestBroker } from './start-broker.ts'
import { type ClusterOptions, startCluster, type TestCluster } from './start-cluster.ts'

export interface FixtureOptions {
  /** How long the brokers live. Default: 'file'. 'worker' spans files only with Vitest's `isolate: false`. */
  readonly scope?: 'file' | 'worker'
}

type Use<Value> = (value: Value) => Promise<void>

/** Gives one test at a time exclusive use of the shared brokers. */
type Lender<Value> = (use: Use<Value>) => Promise<void>

/** The public fixture's type. It omits the internal scoped fixture, for which Vitest infers a wrong type. */
export type Fixture<Name extends string, Value> = Record<Name, (context: object, use: Use<Value>) => Promise<void>>

/** `test.extend(brokerFixture(options))` gives each test a `broker` that is reset to its initial state. */
export function brokerFixture(options: StartOptions & FixtureOptions = {}): Fixture<'broker', TestBroker> {
  const { scope: _scope, ...start } = options
  // Vitest finds a fixture's dependencies in the destructuring pattern of its first parameter.
  return {
    brokerLender: sharedFixture(() => startBroker(start), options),
    broker: ({ brokerLender }: { brokerLender: Lender<TestBroker> }, use) => brokerLender(use)
  } as Fixture<'broker', TestBroker>
}

/** `test.extend(clusterFixture(3, options))` gives each test a `cluster` that is reset to its initial state. */
export function clusterFixture(
  count = 3,
  options: ClusterOptions & FixtureOptions = {}
): Fixture<'cluster', TestCluster> {
  const { scope: _scope, ...start } = options
  return {
    clusterLender: sharedFixture(() => startCluster(count, start), options),
    cluster: ({ clusterLender }: { clusterLender: Lender<TestCluster> }, use) => clusterLender(use)
  } as Fixture<'cluster', TestCluster>
}

function sharedFixture<Value extends TestBroker | TestCluster>(
  start: () => Promise<Value>,
  { scope = 'file', dataDir }: FixtureOptions & Pick<StartOptions, 'dataDir'>
): readonly [fixture: unknown, options: FixtureOptions] {
  checkFields('the fixture', { scope }, { scope: oneOf('file', 'worker') })
  // oxlint-disable-next-line no-empty-pattern -- Vitest requires the pattern
  const fixture = async ({}: object, use: Use<Lender<Value>>): Promise<void> => {
    let setup = await start()
    let previousTest: Promise<unknown> = Promise.resolve()
    const resetAndRun = async (useInTest: Use<Value>): Promise<void> => {
      // With `dataDir`, restart stopped brokers instead of replacing them. New brokers would take the previous test's
      // data as the initial state that `reset()` restores.
      if (setup.rig.agents.length === 0 && dataDir !== undefined) await setup.start()
      // Reset running brokers. Replace stopped ones, because without `dataDir` their `stop()` removed the data.
      if (setup.rig.agents.length > 0) await setup.reset()
      else setup = await setup.stop().then(start)
      await useInTest(setup)
    }
    // Concurrent tests run one at a time, because a reset would delete another test's data.
    await use(useInTest => {
      const testRun = previousTest.then(() => resetAndRun(useInTest))
      previousTest = testRun.catch(() => {})
      return testRun
    })
    await setup.stop()
  }
  return [fixture, { scope }]
}
