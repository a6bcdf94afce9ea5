// Tests the rules for repeated and incomplete options against the definitions of all commands.
import type { Command, Option } from 'commander'
import { expect, it } from 'vitest'
import { readClientSettings } from '../src/client-security.ts'
import { settingsFromFlags } from '../src/commands/start.ts'
import { defineAll } from '../src/definitions/all.ts'
import { enforceStrictOptions } from '../src/definitions/strict-options.ts'
import type { Io } from '../src/io.ts'
import { runKafkaScript } from '../src/kafka-scripts.ts'
import { buildProgram } from '../src/program.ts'
import { run } from './fake-io.ts'

/** The definitions of all commands. Parsing a command line with them does not run the command. */
function newProgram(): Command {
  const io = { env: {}, stderr: { write() {} } } as unknown as Io
  const program = buildProgram(io)
  defineAll({ io, program, run: { exitCode: 0, body: null, isOutputNeeded: true } })
  enforceStrictOptions(program, [])
  return program
}

function valueOptions(command: Command): { command: Command; option: Option }[] {
  const options = command.options.filter(({ required, optional }) => required || optional)
  return [...options.map(option => ({ command, option })), ...command.commands.flatMap(valueOptions)]
}

function validValues(option: Option): string[] {
  return (option.argChoices ?? ['1', '2', '2000', '3000', '1h', '2h']).filter(text => {
    try {
      option.parseArg?.(text, undefined)
      return true
    } catch {
      return false
    }
  })
}

it('every option keeps all its values and says so in its help, or rejects a second value', () => {
  const options = valueOptions(newProgram())
  expect(options.length).toBeGreaterThan(100)
  for (const { command, option } of options) {
    const label = `${command.name()} ${option.flags}`
    const [first = '', second = ''] = validValues(option)
    const [long = '', short = long] = [option.long ?? option.short, option.short]
    command.parseOptions([long, first, short, first])
    const repeat = () => command.parseOptions([short, second])
    if (option.description.includes('repeatable')) {
      repeat()
      expect(command.getOptionValue(option.attributeName()), label).toEqual([first, first, second])
    } else expect(repeat, label).toThrow('is given twice')
  }
})

it.each([
  ['--timeout 1 topic list --timeout=2', "'--timeout <ms>' is given twice"],
  ['start --config /missing/a --config /missing/b', 'is given twice'],
  ['start --set invalid --admin none', '--admin has no effect on a broker'],
  ['apply -f /missing --prune --principal --dry-run', 'followed by another option'],
  ['produce t -k --json --raw', 'write --key=VALUE'],
  ['feature set a=1 a=2', 'a is given twice'],
  ['schema delete s --version 2', '--number'],
  ['consume t -o 5 -t 2h', 'cannot be used with'],
  ['produce t --raw -K :', 'mutually exclusive'],
  ['cluster reassign --cancel --throttle 5MB', 'specify topics'],
  ['acl add bob read --deny --topic a,b', 'repeat --topic'],
  ['quota set --user a --produce 10Mb', 'bits or bytes'],
  ['cluster reassign --throttle 100Mb/s', 'bits or bytes'],
  ['cluster reassign --throttle 100.000', '100 or 100000'],
  ['group reset-offsets g -t t --by-duration 6M', 'minutes or months']
])('%s is a usage error', async (line, message) => {
  expect(await run(line.split(' '))).toMatchObject({ exitCode: 2, stderr: expect.stringContaining(message) })
})

it.each(['produce t --key=--raw', 'consume t -o -5 --json --json', 'consume t -t 2h'])(
  '%s tries to connect',
  async line => {
    expect(await run(line.split(' '))).toMatchObject({ exitCode: 3 })
  }
)

it.each([
  ['start --local-cluster', 3],
  ['start --local-cluster --brokers 5', 5]
])('%s, which npm run cluster runs, has %i brokers', (line, count) => {
  const program = newProgram().parse(line.split(' '), { from: 'user' })
  expect(program.commands[0]?.getOptionValue('brokers')).toBe(count)
})

it("the image's Kafka scripts reject a repeated option", async () => {
  const { stderr } = await run(['--topic', 'a', '--topic', 'b'], {
    program: (args, io) => runKafkaScript('kafka-topics', args, io)
  })
  expect(stderr).toContain('--topic is given twice')
})

it('an overridden or ignored setting causes a warning without its value', async () => {
  const warnings: string[] = []
  const warn = (message: string): void => void warnings.push(message)
  const set = ['node.id=1', 'node.id=1', 'node.id=2', 'log.dirs=a']
  expect(settingsFromFlags({ set, logDirs: 'b' }, warn).flags).toEqual({ 'node.id': '2', 'log.dirs': 'b' })
  const pairs = ['bootstrap.servers=a', 'metadata.broker.list=b', 'security.protocl=SSL']
  expect(await readClientSettings(undefined, pairs, warn)).toMatchObject({ bootstrap: 'b' })
  expect(warnings).toEqual([
    "setting 'node.id' is set twice (--set): the last value is used",
    '--log-dirs overrides --set log.dirs',
    "-X 'security.protocl' is ignored: it is not a TLS or SASL setting",
    "setting 'bootstrap.servers' is set twice (-X): the last value is used"
  ])
})
