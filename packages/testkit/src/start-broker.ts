// `startBroker()`: runs a complete broker inside the test process.
import type { Clock, Disk, DiskError, Prng } from '@streambus/base'
import type { Broker, Log } from '@streambus/broker'
import { samplesOf } from '@streambus/metrics'
import type { AgentCommands } from './agent/agent.ts'
import { LocalNode } from './setup/local-node.ts'
import { checkSetupOptions, type SetupOptions } from './setup/options.ts'
import { Setup } from './setup/setup.ts'
import { forwardGetters, TestSetup } from './setup/test-setup.ts'

export interface StartOptions extends SetupOptions {
  /** @internal Replaces the broker's disk, for example to inject faults or to keep in-memory data after it stops. */
  readonly disk?: Disk
  /** @internal */
  readonly clock?: Clock
  /** @internal */
  readonly prng?: Prng
  /** @internal A broker log that takes precedence over `logger`. */
  readonly log?: Log
}

/** A broker in this process, listening on the loopback interface. */
export class TestBroker extends TestSetup {
  declare readonly isRunning: boolean
  /** @internal */
  declare readonly agent: AgentCommands | null
  /** @internal The broker instance, for tests that inspect its internals. */
  declare readonly broker: Broker
  /** @internal */
  declare readonly fatal: DiskError | null
  readonly stop: () => Promise<void>
  readonly kill: () => Promise<void>
  /** Restarts the broker on its data and ports after `kill`. */
  readonly start: () => Promise<void>

  /** @internal */
  constructor(setup: Setup<LocalNode>) {
    super(setup)
    const node = setup.nodes[0] as LocalNode
    forwardGetters(this, node, ['isRunning', 'agent', 'broker'])
    this.stop = () => setup.stop()
    this.kill = () => setup.kill()
    this.start = () => setup.restart(node)
  }
}

/**
 * Starts the broker of `streambus start` inside this process. No handles stay open after `stop` or a failed start.
 * Throws for an unknown option, an invalid setting, a rejected topic or a port in use.
 */
export async function startBroker(options: StartOptions = {}): Promise<TestBroker> {
  const starter = 'startBroker'
  checkSetupOptions(starter, options, { disk: 'object', clock: 'object', prng: 'object', log: 'object' })
  const { disk, clock, prng, log } = options
  if (options.memory === true && options.dataDir !== undefined) {
    process.emitWarning(`memory overrides dataDir in ${starter}: no data is written to ${options.dataDir}`)
  }
  const localOptions = { disk, clock, prng, log, isTemporary: options.dataDir === undefined }
  const setup = await Setup.start<LocalNode>(disk === undefined ? options : { ...options, memory: true }, {
    starter,
    nodes: [{ create: nodeOptions => new LocalNode({ ...nodeOptions, ...localOptions }) }],
    // Metrics are registered before the broker exists, so there are no samples until its first start.
    collect: async (node, name) => (node.addresses === null ? [] : samplesOf(node.broker.metrics, name))
  })
  return new TestBroker(setup)
}
