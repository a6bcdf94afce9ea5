// `streambus mirror create` and `alter`: define a mirror, and print what it copies and what it cannot copy.
import { alterMirror, describeMirror, type MirrorChange } from '@streambus/admin/mirror'
import type { MirrorDefinition } from '@streambus/admin/requests'
import { type ClusterClient, formatAddress, parseBootstrap } from '@streambus/wire-client'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import { type Call, warn } from '../io.ts'
import { parsePattern, parseTopicPattern } from '../options/patterns.ts'
import { parseByteRate } from '../options/settings.ts'
import { printResult, printTable } from '../output/table.ts'
import { UsageError } from '../usage-error.ts'

/** In the order of the output, which ends with what needs the operator. */
const OUTCOMES = ['copied', 'skipped', 'denied', 'failed']

/** An option's `--no-` form sets it to false. */
interface DefinitionOptions {
  readonly from?: string
  readonly topics?: string
  readonly excludeTopics?: string | false
  readonly groups?: string
  readonly credentials?: string | false
  readonly schemaRegistryFrom?: string | false
  readonly replicationFactor?: number | false
  readonly throttle?: string
  readonly acls?: boolean
  readonly quotas?: boolean
  readonly standby?: boolean
  readonly dryRun?: boolean
}

export async function mirrorCreate(call: Call<DefinitionOptions>): Promise<number> {
  const change = { bootstrap: [], topics: '', ...givenFields(call.options), name: call.args[0] as string, isNew: true }
  return withCluster(call, cluster => define(call, cluster, change))
}

export async function mirrorAlter(call: Call<DefinitionOptions>): Promise<number> {
  const fields = givenFields(call.options)
  if (Object.keys(fields).length === 0 && !call.options.dryRun)
    throw new UsageError('specify what to change, such as --topics or --throttle')
  return withCluster(call, async cluster => {
    const { name, definition } = await describeMirror(cluster, call.args[0] as string)
    return define(call, cluster, { ...definition, ...fields, name, isNew: false, changedFields: Object.keys(fields) })
  })
}

async function define(call: Call<DefinitionOptions>, cluster: ClusterClient, change: MirrorChange): Promise<number> {
  const { dryRun: isDryRun = false, json } = call.options
  const { name, isNew } = change
  const { sourceClusterId, findings } = await alterMirror(cluster, { ...change, validateOnly: isDryRun })
  for (const { resource, message } of findings) if (resource === 'pattern') warn(call.io, message)
  const resources = findings.filter(({ resource }) => resource !== 'pattern')
  const rows = OUTCOMES.slice(isNew || isDryRun ? 0 : 2).flatMap(each => resources.filter(row => row.outcome === each))
  if (!json && rows.length > 0) {
    printTable(call.io.stdout, rows, [
      { title: 'RESOURCE', value: row => row.resource },
      { title: 'NAME', value: row => row.name || '*', canTruncate: true },
      { title: 'OUTCOME', value: row => row.outcome },
      { title: 'DETAILS', value: row => row.message, wraps: true }
    ])
  }
  const isComplete = !findings.some(({ outcome }) => outcome === 'denied' || outcome === 'failed')
  printResult(call, { name, isDryRun, sourceClusterId, findings }, [
    ...(isComplete ? [] : ['denied and failed resources are not copied until their cause is corrected']),
    isDryRun
      ? 'dry run: nothing was changed'
      : `${isNew ? 'created' : 'changed'} mirror ${name}; \`streambus mirror status ${name}\` shows its progress`
  ])
  return isDryRun && !isComplete ? ExitCode.failure : ExitCode.ok
}

/** The fields of the definition that the command line sets. */
function givenFields(options: DefinitionOptions): Partial<MirrorDefinition> {
  const orNull = <T>(value: T | false): T | null => (value === false ? null : value)
  const fields: { [Key in keyof MirrorDefinition]: MirrorDefinition[Key] | undefined } = {
    bootstrap: options.from === undefined ? undefined : parseSource(options.from),
    credentials: orNull(options.credentials),
    topics: options.topics && parseTopicPattern(options.topics, '--topics'),
    excludedTopics: orNull(options.excludeTopics && parseTopicPattern(options.excludeTopics, '--exclude-topics')),
    groups: options.groups && parsePattern(options.groups, '--groups'),
    schemaRegistry: orNull(options.schemaRegistryFrom),
    replicationFactor: orNull(options.replicationFactor),
    bytesPerSecond: options.throttle === undefined ? undefined : parseThrottle(options.throttle),
    copiesAcls: options.acls,
    copiesQuotas: options.quotas,
    isStandby: options.standby
  }
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined))
}

function parseSource(text: string): string[] {
  try {
    return parseBootstrap(text).map(formatAddress)
  } catch (error) {
    throw new UsageError(`--from: ${(error as Error).message}`)
  }
}

function parseThrottle(text: string): number | null {
  const rate = text === 'none' ? null : parseByteRate(text, '--throttle')
  if (rate === null || (Number.isSafeInteger(rate) && rate > 0)) return rate
  throw new UsageError("--throttle must be a positive rate or 'none'; `streambus mirror pause` stops copying")
}
