// Measures, for each heavy load, how long a small client waits and how long the broker's event loop is blocked.
import { type Figures, record } from '../figures.ts'
import type { LoopReport } from '../scrape/loop-watch.ts'
import { WatchedBroker } from '../scrape/watched-broker.ts'
import type { Address } from '../wire-socket.ts'
import { latencyDuring } from './judge.ts'
import { BESIDE_LOADS, type BesideSizes, cleanUp } from './loads.ts'

export interface BesideOptions {
  readonly sizes: BesideSizes
  readonly repeats: number
  /** Selects the figures whose name contains this text. */
  readonly only: string
  readonly progress: (line: string) => void
}

export interface BesideSystem {
  readonly name: string
  readonly address: Address
  /** Times the broker's event loop turns. Null for an external broker. */
  readonly watch: WatchedBroker | null
}

export function wantsBeside(only: string): boolean {
  return BESIDE_LOADS.some(load => figureOf(load).includes(only))
}

/** Measures a new StreamBus broker and the `others`, which must already be running. */
export async function runBeside(
  others: readonly BesideSystem[],
  options: BesideOptions,
  figures: Figures
): Promise<void> {
  const broker = await WatchedBroker.start({})
  try {
    const own = { name: 'streambus', address: broker.process.address, watch: broker }
    for (let i = 0; i < options.repeats; i++) {
      for (const system of [own, ...others]) await measureBeside(system, options, figures)
    }
  } finally {
    await broker.discard()
  }
}

async function measureBeside(system: BesideSystem, options: BesideOptions, figures: Figures): Promise<void> {
  const { name, address, watch } = system
  const { sizes, only, progress } = options
  for (const load of BESIDE_LOADS) {
    await load.prepare?.(address, sizes)
    const figure = figureOf(load)
    if (!figure.includes(only)) continue
    progress(`${name}: ${figure}`)
    const untilMs = performance.now() + sizes.durationMs
    const work = (): ReturnType<typeof latencyDuring> =>
      latencyDuring(address, async () => {
        do await load.run(address, sizes)
        while (performance.now() < untilMs)
      })
    const { result: waits, loop } = watch === null ? { result: await work(), loop: null } : await watch.watch(work)
    record(figures, { name: `${figure} p99`, system: name, unit: 'ms' }, waits.p99Ms)
    record(figures, { name: `${figure} worst`, system: name, unit: 'ms' }, waits.maxMs)
    if (loop !== null)
      record(figures, { name: `${figure}, longest turn`, system: name, unit: 'ms' }, longestTurnCpuMs(loop))
  }
  await cleanUp(address)
}

/** Uses CPU time, so that other processes on the machine do not affect the result. */
function longestTurnCpuMs({ longest: turns }: LoopReport): number {
  return Math.max(0, ...turns.map(({ cpuMs }) => cpuMs))
}

function figureOf({ name }: { readonly name: string }): string {
  return `wait beside ${name}`
}
