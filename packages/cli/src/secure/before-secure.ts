// Lets `start --secure` load the configuration before the generated security settings are added.
import type { RunOptions } from '@streambus/broker'

/** Lets the configuration pass validation without a cluster CA, because --secure supplies one later. */
export function beforeSecure(runOptions: RunOptions): RunOptions & { readonly willHaveClusterCa: true } {
  return { ...runOptions, willHaveClusterCa: true }
}
