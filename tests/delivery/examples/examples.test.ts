// The short form of `npm run test:long examples`: the Node example, with the repository's own copy of its client.
import fs from 'node:fs'
import path from 'node:path'
import { tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { Cleanup } from '../../faults/durability/cleanup.ts'
import { rowsBelow } from '../docs/markdown.ts'
import { producerFirst } from './first-run.ts'
import { acrossLanguages, shutdown } from './guarantees.ts'
import { exampleOf, ROOT } from './readme.ts'
import { copyExamples } from './stage.ts'

const read = (file: string): string => fs.readFileSync(path.join(ROOT, file), 'utf8')

test
  .skipIf(process.platform === 'win32')
  .each([producerFirst, acrossLanguages, shutdown].map(part => [part.name, part] as const))(
  'the Node example passes %s',
  async (_name, part) => {
    const { path: directory, remove } = tempDir('examples')
    const cleanup = new Cleanup()
    onTestFinished(() => cleanup.run().then(remove))
    copyExamples(directory)
    fs.symlinkSync(path.join(ROOT, 'node_modules'), path.join(directory, 'examples/node/node_modules'))
    await part({ directory, cleanup, examples: [exampleOf('node')] })
  }
)

test.each([
  ['@platformatic/kafka', 'node/package.json', /"@platformatic\/kafka": "(.*)"/],
  ['librdkafka (confluent-kafka for Python)', 'python/requirements.txt', /confluent-kafka==(.*)/],
  ['Java client', 'java/pom.xml', /kafka-clients<\/artifactId>\s*<version>(.*)</],
  ['franz-go', 'go/go.mod', /franz-go v(.*)/]
])('the example pins a version of %s that the README lists as tested', (client, file, pattern) => {
  const [, versions] = rowsBelow(read('README.md'), 'Client').find(([name]) => name === client) ?? []
  expect(versions?.split(', ')).toContain(pattern.exec(read(`examples/${file}`))?.[1])
})

// No test runs an example without BOOTSTRAP, because a developer's own broker may have the default port.
test.each(['node/settings.js', 'python/settings.py', 'java/src/main/java/Settings.java', 'go/settings/settings.go'])(
  '%s has the default address of the README',
  file => {
    const [, address] = rowsBelow(read('examples/README.md'), 'Variable').find(([name]) => name === '`BOOTSTRAP`') ?? []
    expect(`\`${/BOOTSTRAP.*?["'](\d[\d.:]+)["']/.exec(read(`examples/${file}`))?.[1]}\``).toBe(address)
  }
)
