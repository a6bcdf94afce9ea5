import { describe, expect, test } from 'vitest'
import { controllerListeners, isLoopback, type ListenerRules, parseListeners } from '../../src/config/listeners.ts'

function parse(listeners: string, advertised = '', map = 'PLAINTEXT:PLAINTEXT', rules: Partial<ListenerRules> = {}) {
  const split = (text: string): string[] => (text === '' ? [] : text.split(','))
  const problems: string[] = []
  const parsed = parseListeners(
    {
      listeners: split(listeners),
      'advertised.listeners': split(advertised),
      'listener.security.protocol.map': split(map)
    },
    { excludedNames: new Set(), isPreset: false, ...rules },
    problems
  )
  return { ...parsed, problems }
}

describe('addresses', () => {
  test.each([
    ['PLAINTEXT://127.0.0.1:9092', '127.0.0.1', 9092],
    ['plaintext://broker-1.example.com:0', 'broker-1.example.com', 0],
    ['PLAINTEXT://[::1]:19092', '::1', 19_092],
    ['PLAINTEXT://[fe80::1%eth0]:65535', 'fe80::1%eth0', 65_535],
    // As in Kafka, the port follows the last colon.
    ['PLAINTEXT://::1:9092', '::1', 9092],
    ['PLAINTEXT://localhost:9092/', 'localhost', 9092],
    ['127.0.0.1:9092', '127.0.0.1', 9092],
    ['[::1]:9092', '::1', 9092]
  ])('%s', (text, host, port) => {
    const { listeners, advertised, problems } = parse(text)
    expect(problems).toEqual([])
    expect(listeners).toEqual([{ name: 'PLAINTEXT', host, port }])
    expect(advertised).toEqual([{ host, port }])
  })

  test.each([
    'PLAINTEXT://127.0.0.1',
    'PLAINTEXT://host:65536',
    'PLAINTEXT://host:-1',
    'PLAINTEXT://a b:1',
    '://host:1',
    'PLAINTEXT://host:1/path'
  ])('%s is rejected', text => {
    const { problems } = parse(text)
    expect(problems).toEqual([
      `listeners has "${text}": must be NAME://host:port, such as PLAINTEXT://127.0.0.1:9092; port 0 … 65535`
    ])
  })

  test.each(['PLAINTEXT://:9092', 'PLAINTEXT://*:9092', ':9092', '*:9092', '9092'])(
    '%s binds every interface, and advertises the address that the client connected to',
    text => {
      const { listeners, advertised, problems } = parse(text)
      expect(problems).toEqual([])
      expect(listeners).toEqual([{ name: 'PLAINTEXT', host: '', port: 9092 }])
      expect(advertised).toEqual([{ host: '', port: 9092 }])
    }
  )

  test('at least one listener is required', () => {
    expect(parse('').problems).toEqual(['listeners is empty: set at least one, NAME://host:port'])
  })
})

describe('advertised addresses', () => {
  const map = 'INTERNAL:PLAINTEXT, EXTERNAL:plaintext'

  test('are matched by name and ordered like the listeners', () => {
    const { advertised, problems } = parse(
      'INTERNAL://0.0.0.0:9092,EXTERNAL://0.0.0.0:9093',
      'EXTERNAL://kafka.example.com:443,INTERNAL://broker:9092',
      map
    )
    expect(problems).toEqual([])
    expect(advertised).toEqual([
      { host: 'broker', port: 9092 },
      { host: 'kafka.example.com', port: 443 }
    ])
  })

  test('a listener without one advertises itself', () => {
    const { advertised, problems } = parse('INTERNAL://10.0.0.1:9092,EXTERNAL://:9093', 'EXTERNAL://me:1', map)
    expect(problems).toEqual([])
    expect(advertised).toEqual([
      { host: '10.0.0.1', port: 9092 },
      { host: 'me', port: 1 }
    ])
  })

  test.each(['PLAINTEXT://0.0.0.0:9092', 'PLAINTEXT://[::]:9092'])(
    '%s without an advertised address advertises the one that the client connected to',
    text => {
      const { advertised, problems } = parse(text)
      expect(problems).toEqual([])
      expect(advertised).toEqual([{ host: '', port: 9092 }])
    }
  )

  test('a default applies only to the listener with the same name and port', () => {
    const preset = (listeners: string): unknown =>
      parse(listeners, 'PLAINTEXT://localhost:9092', map, { isPreset: true }).advertised
    expect(preset('PLAINTEXT://:9092')).toEqual([{ host: 'localhost', port: 9092 }])
    expect(preset('PLAINTEXT://:19092')).toEqual([{ host: '', port: 19_092 }])
    expect(preset('INTERNAL://broker:9092')).toEqual([{ host: 'broker', port: 9092 }])
  })

  test('a wildcard address cannot be advertised', () => {
    const { problems } = parse('PLAINTEXT://0.0.0.0:9092', 'PLAINTEXT://0.0.0.0:9092')
    expect(problems[0]).toMatch(
      /^advertised\.listeners has PLAINTEXT:\/\/0\.0\.0\.0:9092, an address that clients cannot/
    )
  })

  test('one without a listener is rejected', () => {
    expect(parse('PLAINTEXT://a:1', 'OTHER://b:2').problems).toEqual([
      'advertised.listeners has OTHER, which is not in listeners: add it there, or remove it here'
    ])
  })
})

describe('names and protocols', () => {
  test('a name other than PLAINTEXT needs its protocol', () => {
    expect(parse('INSIDE://a:1').problems).toEqual([
      'listeners has INSIDE, whose protocol is unknown: name it PLAINTEXT or add INSIDE:PLAINTEXT to ' +
        'listener.security.protocol.map'
    ])
  })

  test('each listener has the protocol of its name, or that of the map', () => {
    const { protocols, problems } = parse('SSL://a:1,PLAINTEXT://a:2,OUTSIDE://a:3', '', 'OUTSIDE:SASL_SSL')
    expect(problems).toEqual([])
    expect(protocols).toEqual(['SSL', 'PLAINTEXT', 'SASL_SSL'])
  })

  test('an unused map entry is allowed, and an unknown protocol is not', () => {
    expect(parse('PLAINTEXT://a:1', '', 'PLAINTEXT:PLAINTEXT,SSL:SSL').problems).toEqual([])
    expect(parse('PLAINTEXT://a:1', '', 'INSIDE:TLS').problems).toEqual([
      'listener.security.protocol.map has "INSIDE:TLS": must be NAME:PROTOCOL with ' +
        'PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL'
    ])
  })

  test("the listeners of Kafka's controller are left out", () => {
    const excludedNames = controllerListeners(new Map([['controller.listener.names', { text: 'controller, QUORUM' }]]))
    const { listeners, problems } = parse('PLAINTEXT://a:1,CONTROLLER://:2', 'CONTROLLER://b:2', '', {
      excludedNames
    })
    expect(problems).toEqual([])
    expect(listeners).toEqual([{ name: 'PLAINTEXT', host: 'a', port: 1 }])
  })

  test('names and ports must be unique, except for port 0', () => {
    expect(parse('PLAINTEXT://a:1,PLAINTEXT://b:2').problems).toEqual([
      'listeners has PLAINTEXT twice: give each listener a unique name'
    ])
    const map = 'A:PLAINTEXT,B:PLAINTEXT'
    expect(parse('A://h:1,B://h:1', '', map).problems).toEqual([
      'listeners has h:1 twice, again for B: give it another port'
    ])
    expect(parse('A://h:0,B://h:0', '', map).problems).toEqual([])
  })
})

test('loopback addresses', () => {
  for (const host of ['127.0.0.1', '127.5.6.7', 'localhost', '::1']) expect(isLoopback(host)).toBe(true)
  for (const host of ['', '0.0.0.0', '::', '10.0.0.1', '127.0.0.1.example.com']) expect(isLoopback(host)).toBe(false)
})
