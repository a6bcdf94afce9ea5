// Finds protected topics before a deletion is sent, because DeleteTopics has no validateOnly flag.
import { DELETION_PROTECTION } from '@streambus/protocol'
import { readConfigs } from '../requests/configs.ts'
import type { Sender } from '../requests/sender.ts'

/** Calls `onUnknown` for a topic whose settings cannot be read. The controller still enforces its protection. */
export async function protectedTopics(
  sender: Sender,
  names: readonly string[],
  onUnknown: (name: string) => void = () => {}
): Promise<string[]> {
  const configs = await readConfigs(sender, 'topic', names, onUnknown)
  return names.filter(name => configs.get(name)?.get(DELETION_PROTECTION)?.value === 'true')
}
