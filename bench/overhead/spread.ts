// Calculates the median, quartiles and confidence interval of paired measurements.

import { median, quantile } from '../../tools/quantile.ts'
import type { Chance } from './chance.ts'

const RESAMPLES = 4_000

/** Summary statistics of paired measurements. The values are fractions: 0.01 is 1 %. */
export interface Spread {
  readonly median: number
  readonly quartiles: readonly [number, number]
  /** The 95 % confidence interval of the median. */
  readonly interval: readonly [number, number]
  readonly count: number
}

/**
 * `groups` has the values of each broker pair. Memory layout and JIT compilation give each process a lasting bias, so
 * the bootstrap resamples whole groups first, and then the values within them.
 */
export function spreadOf(groups: readonly (readonly number[])[], chance: Chance): Spread {
  const values = groups.flat()
  const medians: number[] = []
  for (let i = 0; i < RESAMPLES; i++) {
    const drawn = groups.flatMap(() => {
      const group = chance.pick(groups)
      return group.map(() => chance.pick(group))
    })
    medians.push(median(drawn))
  }
  return {
    median: median(values),
    quartiles: [quantile(values, 0.25), quantile(values, 0.75)],
    interval: [quantile(medians, 0.025), quantile(medians, 0.975)],
    count: values.length
  }
}
