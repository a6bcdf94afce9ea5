// Starts a broker process that is always stopped when its durability test ends.
import { SpawnedBroker, type SpawnOptions } from '@streambus/testkit'
import type { Cleanup } from './cleanup.ts'

/** Starts a broker that never outlives its test. The returned function kills the broker early. */
export async function startBroker(
  cleanup: Cleanup,
  options: SpawnOptions
): Promise<[broker: SpawnedBroker, end: () => Promise<void>]> {
  cleanup.throwIfOver()
  const broker = await SpawnedBroker.start(options)
  // The test may restart the broker before it notices that cleanup has begun.
  const onExit = (): void => {
    if (broker.isRunning) process.kill(broker.pid, 'SIGKILL')
  }
  process.on('exit', onExit)
  const end = cleanup.add('broker', async () => {
    if (broker.isRunning) await broker.kill()
    if (!cleanup.isOver) process.off('exit', onExit)
  })
  return [broker, end]
}
