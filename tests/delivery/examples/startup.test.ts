// What `streambus start` prints on a terminal, and what it still logs for operators.
import { fileURLToPath } from 'node:url'
import { freePort, tempDir } from '@streambus/testkit'
import { describe, expect, onTestFinished, test } from 'vitest'
import { hasTerminals, TerminalCommand } from './terminal.ts'

const CLI = fileURLToPath(new URL('../../../packages/cli/bin/streambus.js', import.meta.url))
const GREETING_END = /Stop +Ctrl-C/

/** Starts brokers on free ports, in an empty working directory. */
async function start(options: string): Promise<{ command: TerminalCommand; consoleUrl: string }> {
  const directory = tempDir('startup')
  const [port, admin] = [await freePort([1, 100, 101, 200, 201]), await freePort([100, 200])]
  const listeners = `--listeners PLAINTEXT://127.0.0.1:${port} --admin-listener 127.0.0.1:${admin}`
  const otherPorts = `--set cluster.listener=127.0.0.1:${port + 1} --set schema.registry.listener=none`
  const line = `"${process.execPath}" "${CLI}" start ${listeners} ${otherPorts} ${options}`
  const command = new TerminalCommand(line, { cwd: directory.path, env: { PATH: process.env['PATH'] } })
  onTestFinished(async () => {
    await command.close()
    directory.remove()
  })
  return { command, consoleUrl: `http://127.0.0.1:${admin}` }
}

describe.skipIf(!(await hasTerminals()))('on a terminal', () => {
  test.each(['', '--brokers 3'])('a first "start %s" prints a greeting, and no routine log lines', async options => {
    const { command, consoleUrl } = await start(options)
    await command.untilPrinted(GREETING_END)
    expect(command.output).toContain(`Console   ${consoleUrl}\n`)
    expect(command.output).not.toMatch(/mounted|listens on|broker started|unfenced/)
    await command.interrupt()
  })

  test.each(['', '--brokers 3'])('"start %s" warns of an empty directory that was configured', async options => {
    const { command } = await start(`--log-dirs volume ${options}`)
    await command.untilPrinted(GREETING_END)
    expect(command.output).toMatch(/WARN .*its disk may not be mounted log_dir=\S+volume/)
  })

  test.each([
    ['--set log.level=info', /WARN .*not be mounted.*listens on.*broker started/s],
    ['--set log.format=json', /"event":"log_dir_new".*"event":"port_open".*"event":"broker_started"/s],
    ['2>&1 | cat', /"event":"log_dir_new".*"event":"port_open".*"event":"broker_started"/s]
  ])('"start %s" prints the whole log, and no greeting', async (options, log) => {
    const { command } = await start(options)
    await command.untilPrinted(/streambus ready/)
    await command.close()
    expect(command.output).toMatch(log)
    expect(command.output).not.toMatch(GREETING_END)
  })

  test('a local cluster prints how to crash a broker, and reports its restart', async () => {
    const { command } = await start('--brokers 3')
    await command.untilPrinted(GREETING_END)
    process.kill(Number(/kill -9 (\d+)/.exec(command.output)?.[1]), 'SIGKILL')
    await command.untilPrinted(/broker 2: restarted \(pid \d+\)/)
    expect(command.output).toContain('broker 2: exited (SIGKILL); restarting in 2 s')
  })
})
