import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { canonicalStoreUrl } from '../../src/open-store.ts'
import { bucketAddress } from '../../src/stores/s3-config.ts'
import { parseStoreUrl } from '../../src/stores/store-url.ts'

test.each([
  ['S3://bucket/', 's3://bucket'],
  ['s3://bucket//a/b/?region=r&endpoint=http%3A%2F%2FHost:80/', 's3://bucket/a/b?endpoint=http://host&region=r'],
  ['s3://bucket/a+%62', 's3://bucket/a%2Bb'],
  ['file:///C:/a b/', 'file:///C:/a%20b']
])('%s is spelled %s', (given, canonical) => {
  expect([canonicalStoreUrl(given), canonicalStoreUrl(canonical)]).toEqual([canonical, canonical])
})

test.each([
  ['s3://key:hunter@bucket/a', 'must not contain credentials'],
  ['s3://key:hun/ter@bucket/a', 'must not contain credentials'],
  ['s3://bucket/a?secret=hunter', 'only the parameters endpoint, region'],
  ['s3://bucket/a?profile=hunter&profile=hunter', 'once each'],
  ['s3://bucket/a?Profile=hunter', 'only the parameters'],
  ['s3://bucket/a?profile=', 'needs a profile name'],
  ['s3://bucket/a?addressing=hunter', 'addressing=path or'],
  ['s3://bucket/a?sse=hunter', 'sse=AES256'],
  ['s3://bucket/a?sse=AES256&sse-kms-key-id=hunter', 'needs sse=aws:kms'],
  ['s3://bucket/a?sse-bucket-key=true', 'needs sse=aws:kms'],
  ['s3://bucket/a?sse=aws:kms&sse-bucket-key=1', 'sse-bucket-key=true or'],
  ['s3://bucket/a?endpoint=http://key:hunter%40host', 'must not contain credentials'],
  ['s3://bucket/a?endpoint=host:9000', 'https://host:port'],
  ['s3://bucket/a/../b', 'invalid prefix'],
  ['file:///C:/a?hunter', 'takes no parameters'],
  ['gs://hunter', 'is not supported']
])('%s is rejected without being repeated', (url, problem) => {
  expect(() => canonicalStoreUrl(url)).toThrow(problem)
  expect(() => canonicalStoreUrl(url)).not.toThrow('hun')
})

test("options survive in a store's URL in any order, and do not change its canonical form", async () => {
  const place = ['endpoint=http://host', 'region=r']
  const options = ['profile=old', 'addressing=path', 'sse=aws:kms&sse-kms-key-id=alias/a&sse-bucket-key=true']
  await fc.assert(
    fc.property(fc.shuffledSubarray([...place, ...options]), given => {
      const urlOf = (parts: string[]) =>
        `s3://bucket/a?${parts.filter(part => given.includes(part)).join('&')}`.replace(/\?$/, '')
      expect(parseStoreUrl(urlOf(given)).url).toBe(urlOf([...place, ...options]))
      expect(canonicalStoreUrl(urlOf(given))).toBe(urlOf(place))
    })
  )
})

test.each(['a&b', 'a+b', 'a%2Fb', 'a%40b', 'a b', 'a&sse=b'])('the endpoint path %s survives normalization', path => {
  const location = parseStoreUrl(`s3://bucket?endpoint=http://host/${encodeURIComponent(path)}`)
  expect(parseStoreUrl(location.url)).toEqual(location)
})

test('the addressing style can be chosen, but a virtual host needs a DNS name', () => {
  expect(bucketAddress('logs', 'r', undefined, 'path').path).toBe('/logs')
  const virtual = (bucket: string, endpoint: string) => bucketAddress(bucket, 'r', new URL(endpoint), 'virtual')
  expect(virtual('logs', 'http://host:9000').endpoint.origin).toBe('http://logs.host:9000')
  expect(() => virtual('logs', 'http://127.0.0.1')).toThrow('addressing=path')
  expect(() => virtual('logs', 'http://[::1]')).toThrow('addressing=path')
  expect(() => virtual('Logs', 'http://host')).toThrow('addressing=path')
})

test('a bucket with dots or at a custom endpoint is addressed in path style', () => {
  const addresses = [
    bucketAddress('logs', 'eu-west-1'),
    bucketAddress('a.b', 'cn-north-1'),
    bucketAddress('logs', 'auto', new URL('http://host:9000/s3/'))
  ]
  expect(addresses.map(({ endpoint, path }) => `${endpoint.origin}${path}`)).toEqual([
    'https://logs.s3.eu-west-1.amazonaws.com',
    'https://s3.cn-north-1.amazonaws.com.cn/a.b',
    'http://host:9000/s3/logs'
  ])
})
