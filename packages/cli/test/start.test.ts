// Tests how `streambus start` sets up its process.
import { SpawnedBroker } from '@streambus/testkit'
import { expect, it } from 'vitest'

const ONE_CORE = `
  import { syncBuiltinESMExports } from 'node:module'
  import os from 'node:os'
  os.availableParallelism = () => 1
  syncBuiltinESMExports()`

it('runs minor GC in one thread if there are few cores', async () => {
  const broker = await SpawnedBroker.start({
    nodeArguments: [
      `--import=data:text/javascript,${encodeURIComponent(ONE_CORE)}`,
      '--trace-gc',
      '--trace-parallel-scavenge'
    ]
  })
  // The flag is set after the modules are loaded, so the check needs two collections from after the start.
  const collections = (): number => broker.output.match(/ms: Scavenge/g)?.length ?? 0
  const before = collections()
  for (let i = 0; i < 500 && collections() < before + 2; i++) await (await fetch(`${broker.adminUrl}/metrics`)).text()
  await broker.stop()
  // Each GC thread prints a line, followed by the summary line of the collection.
  const lines = broker.output.match(/scavenge\[|ms: Scavenge/g)
  expect(lines?.slice(-3)).toEqual(['ms: Scavenge', 'scavenge[', 'ms: Scavenge'])
})
