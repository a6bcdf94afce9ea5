import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type Destination, parseDestination } from '../../src/config/destinations.ts'
import { SETTINGS } from '../../src/config/schema.ts'

const KEY = 'R0123456789abcdef0123456789abcde'
const SECRET = Buffer.alloc(32, 0xfb).toString('base64')
const idOf = (text: string): string => (parseDestination(text) as Destination).id

test.each([
  ['https://hooks.slack.com/services/T/B/x', 'slack', 'https://hooks.slack.com/services/T/B/x', []],
  [
    'https://discord.com/api/webhooks/1/x?thread_id=2',
    'slack',
    'https://discord.com/api/webhooks/1/x/slack?thread_id=2',
    []
  ],
  ['Slack+HTTP://chat.test/hooks/x', 'slack', 'http://chat.test/hooks/x', []],
  [`pagerduty://${KEY}`, 'pagerduty', 'https://events.pagerduty.com/v2/enqueue', [KEY]],
  [`pagerduty+https://eu.test/v2/enqueue#${KEY}`, 'pagerduty', 'https://eu.test/v2/enqueue', [KEY]],
  ['alertmanager+http://am.test:9093', 'alertmanager', 'http://am.test:9093/api/v2/alerts', []],
  ['alertmanager+http://[::1]/am/api/v2/alerts/', 'alertmanager', 'http://[::1]/am/api/v2/alerts', []],
  [`https://a.test/x?y=1#whsec_${SECRET}#whsec_${SECRET}`, 'webhook', 'https://a.test/x?y=1', [SECRET, SECRET]]
])('parses %s', (text, type, url, keys) => {
  expect(parseDestination(text)).toMatchObject({ type, url, keys, authorization: null })
})

test('credentials become a header, and neither they nor a signing secret identify the destination', () => {
  const { url, authorization } = parseDestination('alertmanager+https://ann:p%40ss%@am.test') as Destination
  expect([url, authorization]).toEqual(['https://am.test/api/v2/alerts', `Basic ${btoa('ann:p@ss%')}`])
  expect(idOf('alertmanager+https://ann:x@am.test')).toBe(idOf('alertmanager+https://am.test/'))
  expect(idOf(`https://a.test#whsec_${SECRET}`)).toBe(idOf(`webhook+https://a.test#whsec_${'A'.repeat(40)}`))
  expect(idOf(`pagerduty://${KEY}`)).not.toBe(idOf(`pagerduty://${KEY.toLowerCase()}`))
})

test.each([
  ['https://hidden.test/hidden', 'or as a webhook must end with its signing secret'],
  ['teams+https://hidden.test', 'URL 2 needs a prefix'],
  ['slack+file:///hidden', 'URL 2 is not a valid http or https URL'],
  ['webhook+https://hidden.test', 'URL 2 must end with its signing secret'],
  ['https://hidden.test#whsec_hidden', 'URL 2 must end with its signing secret'],
  ['slack+https://hidden.test/a;slack+https://hidden.test/b', 'URL 2 is not a valid'],
  ['pagerduty://hidden', 'URL 2 needs an integration key'],
  ['slack+https://hidden.test/#hidden', 'URL 2 has a #']
])('the setting rejects %s without quoting it', (text, reason) => {
  const { problem } = SETTINGS['notify.urls'].parse(`pagerduty://${KEY},\r\n ${text}`) as { problem: string }
  expect(problem).toContain(reason)
  expect(problem).not.toContain('hidden')
})

test('no text makes the parser throw', async () => {
  const part = fc.oneof(
    fc.constantFrom('slack+', 'pagerduty', 'http://', '://', '#', 'whsec_', '%', '@', ':', '['),
    fc.string()
  )
  await fc.assert(
    fc.property(fc.array(part), parts => {
      const result = parseDestination(parts.join(''))
      if (typeof result !== 'string') expect(result.url).toMatch(/^https?:\/\//)
    }),
    { numRuns: 2_000 }
  )
})
