// Arguments and help of `streambus verify-mirror`.
import { type Definition, examples, lazy } from './define.ts'

/** `verify-mirror`: the comparison of two clusters during a migration. */
export function defineVerifyMirror(definition: Definition): void {
  definition.program
    .command('verify-mirror [topic...]')
    .description("check that this cluster has another cluster's records, and translate group offsets")
    .option('--source <host:port,…>', 'bootstrap brokers of the cluster that is mirrored')
    .option('--source-config <file>', 'client.properties of that cluster; may include bootstrap.servers')
    .option('--since <time>', 'compare only newer records, and those that a group has not read: 2026-11-01T12:00Z, 2h')
    .option('--commit-offsets', 'cut over: require an idle source, then commit the translated offsets of its groups')
    .action(lazy(definition, async () => (await import('../commands/verify-mirror.ts')).verifyMirror))
    .addHelpText(
      'after',
      `${examples([
        ['streambus verify-mirror --source kafka:9092', 'all topics; changes nothing'],
        ['streambus verify-mirror --source kafka:9092 --since 1h --commit-offsets', 'after stopping the clients']
      ])}

Reads both clusters with read_committed, and compares keys, values, headers, timestamps and order; in a compacted topic,
the latest record of each key. The exit code is 1 if the target lacks a record or has a shorter retention, or if a group
would skip records there. An offset that the target already has is never overwritten. The internal topics of brokers,
MirrorMaker 2 and the schema registry are compared only if they are named. See docs/MIGRATION.md.`
    )
}
