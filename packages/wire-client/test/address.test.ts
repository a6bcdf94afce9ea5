import { expect, it } from 'vitest'
import { formatAddress, parseBootstrap } from '../src/address.ts'

it('reads hosts, ports, lists and IPv6', () => {
  expect(parseBootstrap('a:1, b ,[::1]:3')).toEqual([
    { host: 'a', port: 1 },
    { host: 'b', port: 9092 },
    { host: '::1', port: 3 }
  ])
  expect(formatAddress({ host: '::1', port: 3 })).toBe('[::1]:3')
})

it.each([
  ['broker1', 'broker1:8080'],
  ['broker1:9', 'broker1:9'],
  ['9', '127.0.0.1:9'],
  [':9', '127.0.0.1:9'],
  ['http://broker1:9/', 'broker1:9'],
  ['HTTP://Broker1', 'broker1:8080'],
  ['PLAINTEXT://broker1:9', 'broker1:9'],
  ['external://:9', '127.0.0.1:9'],
  ['tcp://172.17.0.5:9', '172.17.0.5:9'],
  ['[::1]:9', '[::1]:9'],
  ['[::1]', '[::1]:8080'],
  ['::1', '[::1]:8080'],
  ['fe80::1', '[fe80::1]:8080'],
  ['http://[fe80::1%eth0]:9', '[fe80::1%eth0]:9'],
  ['0.0.0.0:9', '127.0.0.1:9'],
  ['*:9', '127.0.0.1:9'],
  ['[::]:9', '[::1]:9'],
  ['"broker1:9"', 'broker1:9'],
  ['a:1 b:2,\nc:3;d', 'a:1,b:2,c:3,d:8080']
])('reads %j as %s', (text, expected) => {
  expect(parseBootstrap(text, 8080).map(formatAddress).join()).toBe(expected)
})

it.each([
  '',
  ' , ',
  'a:0',
  'a:65536',
  '0',
  '70000',
  'a:b',
  'a:',
  ':',
  'http://',
  '::1:9092',
  'u@a:1',
  'a:1/x',
  '[a]:1'
])('rejects %j', text => {
  expect(() => parseBootstrap(text)).toThrow(TypeError)
})

it('rejects HTTPS URLs', () => {
  expect(parseBootstrap('SASL_SSL://a:9093')).toEqual([{ host: 'a', port: 9093 }])
  expect(() => parseBootstrap('https://a:8443/')).toThrow(/HTTPS URL/)
})
