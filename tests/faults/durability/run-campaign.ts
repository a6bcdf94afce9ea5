// Runs a campaign with real processes as a command, and keeps its directory if it fails.
import { tempDir } from '@streambus/testkit'
import { reapOnExit } from '@streambus/testkit/reaper'
import { Cleanup } from './cleanup.ts'

/** Exits the process after the cleanup. An unhandled rejection also fails the campaign. */
export async function runCampaign(
  name: string,
  seed: number | null,
  run: (directory: string, cleanup: Cleanup) => Promise<void>
): Promise<never> {
  const directory = tempDir(name)
  // After a signal, the reaper removes the directory once no broker can write to it.
  const cancelReaping = reapOnExit(directory.path)
  const cleanup = new Cleanup()
  cleanup.onSignals()
  const failure = await new Promise<Error | null>(resolve => {
    process.on('unhandledRejection', resolve)
    run(directory.path, cleanup).then(() => resolve(null), resolve)
  })
  await cleanup.run()
  cancelReaping()
  const replay = seed === null ? '' : ` with --seed ${seed}`
  if (failure === null) directory.remove()
  else console.log(`FAILED${replay}: ${failure.message}\nthe data and logs are in ${directory.path}`)
  process.exit(failure === null ? 0 : 1)
}
