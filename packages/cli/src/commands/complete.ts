// `streambus complete` (hidden): prints the candidates for the word being typed, for shell completion.
import { listTransactions } from '@streambus/admin'
import { listGroups } from '@streambus/client'
import type { ClusterClient } from '@streambus/wire-client'
import type { Command, Option } from 'commander'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'

interface Candidate {
  readonly value: string
  readonly meaning: string
}

/** Timeout for fetching topic and group names, so that the prompt stays responsive. */
const NAMES_TIMEOUT_MS = 500

/** Prints one completion per line for the last word, with its description after a tab. Prints nothing on an error. */
export async function complete(call: Call, program: Command): Promise<number> {
  const words = [...call.args]
  const prefix = words.pop() ?? ''
  const { command, position, pendingOption } = parseTypedWords(program, words)
  const candidates =
    pendingOption !== null
      ? optionValues(pendingOption)
      : prefix.startsWith('-')
        ? [...flags(command), ...flags(program)]
        : command.commands.length > 0
          ? subcommands(command)
          : await argumentValues(call, command, position)
  for (const { value, meaning } of candidates) {
    if (value.startsWith(prefix)) call.io.stdout.line(meaning === '' ? value : `${value}\t${meaning}`)
  }
  return ExitCode.ok
}

/** The selected command, its argument count so far, and the option that awaits a value. */
function parseTypedWords(program: Command, words: readonly string[]) {
  let command = program
  let position = 0
  let pendingOption: Option | null = null
  for (const word of words) {
    if (pendingOption !== null) {
      pendingOption = null
      continue
    }
    if (word.startsWith('-')) {
      const option = [...command.options, ...program.options].find(({ long, short }) => long === word || short === word)
      if (option?.required) pendingOption = option
      continue
    }
    const child = position === 0 ? command.commands.find(candidate => candidate.name() === word) : undefined
    if (child === undefined) position++
    else command = child
  }
  return { command, position, pendingOption }
}

function optionValues(option: Option): Candidate[] {
  return (option.argChoices ?? []).map(value => ({ value, meaning: '' }))
}

function flags(command: Command): Candidate[] {
  return command.options.map(({ long, short, description }) => ({ value: long ?? short ?? '', meaning: description }))
}

function subcommands(command: Command): Candidate[] {
  return command
    .createHelp()
    .visibleCommands(command)
    .map(child => ({ value: child.name(), meaning: child.description() }))
}

async function argumentValues(call: Call, command: Command, position: number): Promise<Candidate[]> {
  const declaredArguments = command.registeredArguments
  const argument =
    declaredArguments[position] ?? (declaredArguments.at(-1)?.variadic ? declaredArguments.at(-1) : undefined)
  if (argument === undefined) return []
  if (argument.argChoices !== undefined) return argument.argChoices.map(value => ({ value, meaning: '' }))
  if (argument.name() === 'kind') return ['topic', 'group', 'broker'].map(value => ({ value, meaning: '' }))
  if (argument.name() === 'group') return groupNames(call)
  if (argument.name() === 'id') return transactionalIds(call)
  const isTopic = argument.name() === 'topic' || (argument.name() === 'name' && command.name() !== 'create')
  return isTopic ? topicNames(call, call.args.at(-1) ?? '') : []
}

function topicNames(call: Call, prefix: string): Promise<Candidate[]> {
  return names(call, 'topic', async cluster => {
    const { topics } = await cluster.metadata(null)
    // Offer internal topics only if the typed word begins with an underscore.
    return topics.filter(({ isInternal }) => !isInternal || prefix.startsWith('_')).map(({ name }) => name ?? '')
  })
}

function groupNames(call: Call): Promise<Candidate[]> {
  return names(call, 'group', async cluster => (await listGroups(cluster)).map(({ groupId }) => groupId))
}

function transactionalIds(call: Call): Promise<Candidate[]> {
  return names(call, 'transactional id', async cluster =>
    (await listTransactions(cluster, {})).transactions.map(({ transactionalId }) => transactionalId)
  )
}

async function names(
  call: Call,
  meaning: string,
  fetchNames: (cluster: ClusterClient) => Promise<readonly string[]>
): Promise<Candidate[]> {
  try {
    const withShortTimeout = { ...call, options: { ...call.options, timeout: NAMES_TIMEOUT_MS } }
    return (await withCluster(withShortTimeout, fetchNames)).map(value => ({ value, meaning }))
  } catch {
    return []
  }
}
