// Checks that an idle broker causes no alerts.
import { pause } from '../../../../tools/drill/scenario.ts'
import type { Cleanup } from '../../../faults/durability/cleanup.ts'
import type { Act } from './act.ts'
import type { AlertHarness } from './theatre.ts'

/** Longer than most rules need to observe a broker before they fire. */
const QUIET_MS = 20_000
/** These alerts are ignored, because other processes may fill the host's disk during the test. */
const HOST_DISK_ALERTS = /^DiskFullIn|^HighStorageUsage$|^StorageCritical$/

/** Returns one message per problem. */
export async function checkIdleBroker(
  theatre: AlertHarness,
  options: { readonly cleanup: Cleanup; say(text: string): void }
): Promise<string[]> {
  const act: Act = {
    name: 'a broker that is left alone',
    alerts: [],
    async perform(stage) {
      await stage.startBroker()
      await pause(QUIET_MS, new AbortController().signal)
    }
  }
  const problems = await theatre.play(act, options)
  const firedAlerts = theatre.toldOf(act.name).filter(name => !HOST_DISK_ALERTS.test(name))
  return [...problems, ...firedAlerts.map(name => `${act.name}: ${name} fires`)]
}
