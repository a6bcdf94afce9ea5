import fs from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { CLI_PAGE, cliPage } from '../../docs/cli-page.ts'
import { runCommand } from '../../drill/run-cli.ts'

const help = async (command: readonly string[]): Promise<string> =>
  (await runCommand([...command, '--help'], { env: {} })).output

// The page has the help of Linux and macOS. On Windows, some examples are for PowerShell.
test.skipIf(process.platform === 'win32')(
  'docs/CLI.md matches the help of the commands: npm run docs:cli',
  async () => {
    const text = fs.readFileSync(path.join(import.meta.dirname, '../../..', CLI_PAGE), 'utf8')
    expect(text === (await cliPage(help)), `${CLI_PAGE} is stale: npm run docs:cli`).toBe(true)
  }
)

test('every implemented command has a section', async () => {
  const page = await cliPage(help)
  const folder = path.join(import.meta.dirname, '../../../packages/cli/src/definitions')
  const definitions = fs.readdirSync(folder).map(file => fs.readFileSync(path.join(folder, file), 'utf8'))
  const actions = definitions.join().matchAll(/import\('\.\.\/commands\/[\w-]+\.ts'\)\)\.(\w+)/g)
  const implemented = Array.from(actions, ([, name = '']) => name.toLowerCase().replace(/command$/, ''))
  const named = Array.from(page.matchAll(/^## streambus (.+)$/gm), ([, command = '']) =>
    command.replaceAll(/[ -]/g, '')
  )
  // `complete` is hidden: only the completion scripts call it.
  expect(named.sort()).toEqual(implemented.filter(name => name !== 'complete').sort())
})
