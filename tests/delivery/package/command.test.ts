// The file that package.json names as the command: npm runs it in an installed package, and `npx` also in a clone.
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { tempDir } from '@streambus/testkit'
import { expect, test } from 'vitest'

const ROOT = path.join(import.meta.dirname, '../../..')
const { bin } = JSON.parse(fs.readFileSync(path.join(ROOT, 'package.json'), 'utf8')) as {
  readonly bin: { readonly streambus: string }
}

test('the command runs the build, but in a clone it runs the sources, even if a build exists', () => {
  const directory = tempDir('command')
  const write = (file: string, text: string): void => {
    fs.mkdirSync(path.dirname(path.join(directory.path, file)), { recursive: true })
    fs.writeFileSync(path.join(directory.path, file), text)
  }
  const run = (): string =>
    execFileSync(process.execPath, [path.join(directory.path, bin.streambus)], { encoding: 'utf8' }).trim()
  try {
    write('package.json', '{ "type": "module" }')
    write(bin.streambus, fs.readFileSync(path.join(ROOT, bin.streambus), 'utf8'))
    write('dist/cli/bin/streambus.js', "console.log('built')")
    expect(run()).toBe('built')
    write('packages/cli/bin/streambus.js', "console.log('sources')")
    expect(run()).toBe('sources')
  } finally {
    directory.remove()
  }
})
