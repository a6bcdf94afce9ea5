// Gives a client its job on a broker, and kills the broker meanwhile.
import { createTopics, SeededPrng, tempDir } from '@streambus/testkit'
import type { Client } from './clients.ts'
import { killMoments } from './kill-moments.ts'
import { type Killable, type Outcome, runUnderKills } from './under-kills.ts'
import type { LogProgress } from './workers.ts'

export interface RunParameters {
  readonly records: number
  readonly kills: number
  readonly seed: number
  /** The number of client processes that share the job. */
  readonly workers: number
}

/** `command` starts one client process. */
export async function runClient(
  broker: Killable,
  { name, job: plan }: Pick<Client, 'name' | 'job'>,
  {
    command,
    amounts,
    say
  }: { readonly command: readonly string[]; readonly amounts: RunParameters; readonly say: LogProgress }
): Promise<Outcome> {
  const { records, kills, seed, workers } = amounts
  const directory = tempDir('exactly-once')
  try {
    const run = Date.now().toString(36)
    const job = plan(records, { input: `${name}-from-${run}`, output: `${name}-to-${run}`, directory: directory.path })
    const topics = Object.entries(job.topics).map(([topic, partitions]) => [topic, { partitions }])
    await createTopics(broker.bootstrap, Object.fromEntries(topics))
    const moments = killMoments(new SeededPrng(seed), kills)
    const commands = Array.from({ length: workers }, (_, i) => [...command, broker.bootstrap, ...job.arguments(i)])
    return await runUnderKills(broker, job, { commands, moments, say })
  } finally {
    directory.remove()
  }
}
