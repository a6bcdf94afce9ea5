// Runs both measurements of the HTTP gateway, and compares the results with their targets.
import { median } from '../../tools/quantile.ts'
import type { Figures } from '../figures.ts'
import { DELIVERY_P99, type FanOutLoad, MEMORY_GROWTH, measureFanOut } from './fan-out.ts'
import { measurePosts, type PostLoad } from './posts.ts'
import { BARE, GATEWAY, startBareServer, startGateway } from './servers.ts'

export type Load = PostLoad & FanOutLoad

export const FULL: Load = { connections: 64, passMs: 2000, repeats: 3, readers: 5000, records: 50 }
export const TINY: Load = { connections: 8, passMs: 100, repeats: 1, readers: 150, records: 3 }

const RATE_RATIO_MIN = 0.5
const UPPER_LIMITS = new Map([
  [DELIVERY_P99, 100],
  [MEMORY_GROWTH, 100]
])

/** `main` is the broker's entry script. Default: the unbundled sources. */
export async function measureGateway(load: Load, main?: string): Promise<Figures> {
  const figures: Figures = new Map()
  await using bare = await startBareServer()
  await using gateway = await startGateway(main)
  // The fan-out is first, because it needs the memory of a newly started process.
  for (const server of [bare, gateway]) await measureFanOut(server, load, figures)
  await measurePosts(bare, gateway, load, figures)
  return figures
}

/** A line for each target, which says whether the median meets it. */
export function verdicts(figures: Figures): string[] {
  const line = (isMet: boolean, text: string): string => `${isMet ? 'met   ' : 'MISSED'}  ${text}`
  return [...figures.values()].flatMap(({ name, system, unit, samples }) => {
    if (!system.startsWith(GATEWAY)) return []
    const value = median(samples)
    const limit = UPPER_LIMITS.get(name)
    if (limit !== undefined) return line(value <= limit, `${name}: ${value.toFixed(0)} ${unit}, at most ${limit}`)
    if (unit !== '/s') return []
    const ratio = value / median(figures.get(`${name}\n${BARE}`)?.samples ?? [])
    const text = `${name} (${system}): ${ratio.toFixed(2)} of the rate of ${BARE}, at least ${RATE_RATIO_MIN}`
    return line(ratio >= RATE_RATIO_MIN, text)
  })
}
