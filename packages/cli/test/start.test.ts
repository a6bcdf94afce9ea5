// Tests how `streambus start` sets up its process.
import { SpawnedBroker } from '@streambus/testkit'
import { expect, it } from 'vitest'

/** Imitates a machine with `cores` cores, and prints each V8 flag that the broker sets. */
const preload = (cores: number): string => `
  import { syncBuiltinESMExports } from 'node:module'
  import os from 'node:os'
  import v8 from 'node:v8'
  os.availableParallelism = () => ${cores}
  const { setFlagsFromString } = v8
  v8.setFlagsFromString = flag => (console.error('sets', flag), setFlagsFromString(flag))
  syncBuiltinESMExports()`

// V8's trace cannot show the number of threads, because one thread may print several lines for a collection.
it.each([
  [1, true],
  [8, false]
])('with %i cores, runs minor GC in one thread: %s', async (cores, isSerial) => {
  const broker = await SpawnedBroker.start({
    nodeArguments: [`--import=data:text/javascript,${encodeURIComponent(preload(cores))}`]
  })
  await broker.stop()
  expect(broker.output.includes('sets --no-parallel-scavenge')).toBe(isSerial)
  expect(broker.output).not.toMatch(/unrecognized flag|illegal value/)
})
