// Runs one micro benchmark for several rounds and returns its time per operation.
/** One hot-path operation. `work` runs it `count` times and returns a hash of the results. */
export interface MicroBench {
  readonly name: string
  readonly count: number
  /** The bytes that one operation processes, or 0 if a byte rate does not apply. */
  readonly bytes: number
  readonly work: (count: number) => number
  readonly close?: () => void
}

export interface MicroResult {
  readonly name: string
  /** Taken from the third-fastest round, to exclude outliers in both directions. */
  readonly nsPerOp: number
  readonly gbPerSecond: number
  /** A machine-independent hash of the results. It is printed, so that the work cannot be optimised away. */
  readonly hash: number
}

export function runMicro(bench: MicroBench, rounds: number): MicroResult {
  const samples: number[] = []
  let hash = 0
  for (let round = 0; round < rounds; round++) {
    const startNs = process.hrtime.bigint()
    hash = bench.work(bench.count)
    samples.push(Number(process.hrtime.bigint() - startNs) / bench.count)
  }
  bench.close?.()
  samples.sort((a, b) => a - b)
  const nsPerOp = samples[Math.min(2, samples.length - 1)] ?? Number.NaN
  return { name: bench.name, nsPerOp, gbPerSecond: bench.bytes / nsPerOp, hash }
}
