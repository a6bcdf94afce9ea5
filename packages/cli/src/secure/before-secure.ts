// Lets `start --secure` load the configuration before the generated security settings are added.
import type { RunOptions } from '@streambus/broker'

/** A broker with secured listeners that joins others needs a cluster CA, which --secure supplies. */
export function beforeSecure(runOptions: RunOptions): RunOptions & { readonly willHaveClusterCa: true } {
  return { ...runOptions, willHaveClusterCa: true }
}
