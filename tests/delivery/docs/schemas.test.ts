import { execFile } from 'node:child_process'
import fs from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { startBroker } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { blocksOf } from './markdown.ts'

const page = fs.readFileSync(fileURLToPath(new URL('../../../docs/SCHEMAS.md', import.meta.url)), 'utf8')
const script = fileURLToPath(new URL('./curl-and-jq.ts', import.meta.url))
const STAND_INS = ['curl', 'jq'].map(name => `${name}() { "${process.execPath}" "${script}" ${name} "$@"; }`).join('\n')

test.skipIf(process.platform === 'win32')(
  'the commands of docs/SCHEMAS.md, one after the other, print what it says',
  async () => {
    const broker = await startBroker({ memory: true, config: { 'schema.registry.listener': '127.0.0.1:0' } })
    try {
      const examples = blocksOf(page)
        .filter(({ language }) => language === 'console')
        .flatMap(({ text }) => text.split(/^\$ /m).slice(1))
      expect(examples.length).toBeGreaterThan(3)
      for (const example of examples) {
        const lines = example.trimEnd().split('\n')
        const command = lines.slice(0, -1).join('\n').replaceAll('http://localhost:8081', broker.schemaRegistryUrl)
        const { stdout } = await promisify(execFile)('sh', ['-c', `${STAND_INS}\n${command}`])
        expect(stdout.trimEnd(), command).toBe(lines.at(-1))
      }
    } finally {
      await broker.stop()
    }
  }
)
