// Rejects command lines in which the parser would silently drop an option. The rules apply to every command.
import type { EventEmitter } from 'node:events'
import type { Command, Option } from 'commander'

/** Call this after all commands are defined. `args` is the command line that will be parsed. */
export function enforceStrictOptions(program: Command, args: readonly string[]): void {
  const words = args.includes('--') ? args.slice(0, args.indexOf('--')) : args
  rejectRepeatedOptions(program)
  program.hook('preAction', (_, command) => rejectMissingValues(command, words))
  // Otherwise `schema delete orders --version 2` prints the program's version and succeeds.
  const emitter = program as Command & EventEmitter
  emitter.prependListener('option:version', () => {
    if (/^(\d+|latest)$/.test(words[words.indexOf('--version') + 1] ?? ''))
      program.error("error: option '--version' takes no value; a schema's version is selected with --number")
  })
}

/** An option may be repeated if it collects its values in an array, or if the values are equal. */
function rejectRepeatedOptions(command: Command): void {
  for (const option of command.options) {
    let previous: unknown
    command.on(`option:${option.name()}`, () => {
      const value: unknown = command.getOptionValue(option.attributeName())
      // The message omits the values, because a URL may contain a password.
      if (previous !== undefined && previous !== value && !Array.isArray(value))
        command.error(`error: option '${option.flags}' is given twice with different values; give it once`)
      previous = value
    })
  }
  for (const subcommand of command.commands) rejectRepeatedOptions(subcommand)
}

/** With an unset shell variable, `--principal $NAME --dry-run` would use --dry-run as the value, and be a real run. */
function rejectMissingValues(command: Command, words: readonly string[]): void {
  const options = optionsOf(command)
  const find = (word = ''): Option | undefined => options.find(({ long, short }) => word === long || word === short)
  for (const [index, word] of words.entries()) {
    const option = find(word)
    const next = words[index + 1] ?? ''
    if (option?.required !== true || find(next.split('=')[0]) === undefined) continue
    const remedy = option.long === undefined ? '' : `; if that is the value, write ${option.long}=VALUE`
    command.error(`error: option '${option.flags}' is followed by another option instead of a value${remedy}`)
  }
}

function optionsOf(command: Command | null): Option[] {
  return command === null ? [] : [...command.options, ...optionsOf(command.parent)]
}
