// For every dynamic setting and every spelling of its value, a second apply changes nothing.
import { type ReferenceRow, settingsReference } from '@streambus/broker/config'
import { withClient } from '@streambus/client'
import { startBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { applyPlan, clientTarget, loadSpec, planChanges } from '../src/index.ts'

/** Values and their spellings. Not every setting accepts all of them. */
function spellingsOf({ name, kind, default: defaultValue, allowed }: ReferenceRow): string[] {
  const value = defaultValue ?? '1'
  if (kind === 'double') return [value, `+${value}`, `${value}E0`, '1.', '.50']
  if (kind === 'int' || kind === 'long') {
    const units = name.endsWith('.ms') ? ['50 Seconds', 'PT1H'] : name.endsWith('.bytes') ? ['1.5MiB'] : []
    return ['9223372036854775806', ...units, ` +0${value} `, value]
  }
  const choices = /(?:one|list) of (.*)/.exec(allowed)?.[1]?.split(', ') ?? []
  const words = kind === 'boolean' ? ['true', 'false'] : choices
  const lists = kind === 'list' ? [`${value},`, `${value}, ${value}`, choices.join(' , ')] : []
  return [...words.map(word => word.toUpperCase()), ...lists, ` ${value} `]
}

const { broker: brokerSections, topic, group } = settingsReference()
const dynamicRows = brokerSections.flatMap(({ rows }) => rows).filter(row => row.isDynamic && row.kind !== 'password')

test.each<[string, readonly ReferenceRow[], (config: object, name: string) => object]>([
  ['topics', topic, (config, name) => ({ topics: { [name]: { config } } })],
  ['topicDefaults', topic, (config, name) => ({ topicDefaults: config, topics: { [name]: {} } })],
  ['groups', group, (config, name) => ({ groups: { [name]: { config } } })],
  ['brokerConfig', dynamicRows, config => ({ brokerConfig: config })]
])('a second apply of %s changes nothing', { timeout: 120_000 }, async (_, rows, fileOf) => {
  const broker = await startBroker({ memory: true })
  onTestFinished(() => broker.stop())
  const untested = new Set(rows.map(({ name }) => name))
  const changedAgain: string[] = []
  await withClient({ bootstrap: broker.bootstrap, clientId: 'test' }, async cluster => {
    for (const row of rows) {
      for (const text of spellingsOf(row).filter(each => !each.includes('+0-'))) {
        const spec = loadSpec('f', {}, Buffer.from(JSON.stringify(fileOf({ [row.name]: text }, row.name))))
        const plan = () => planChanges(spec, clientTarget(cluster))
        const first = await plan()
        if (first.errors.length > 0) continue
        await applyPlan(first)
        untested.delete(row.name)
        const { changes, errors } = await plan()
        if (changes.length + errors.length > 0) changedAgain.push(`${row.name}=${text}`)
      }
    }
  })
  expect({ changedAgain, untested: [...untested] }).toEqual({ changedAgain: [], untested: [] })
})
