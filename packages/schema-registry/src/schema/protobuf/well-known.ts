// Files that may be imported without being registered, because Confluent's serializers do not register them.
import type { DescFile } from '@bufbuild/protobuf'
import * as wkt from '@bufbuild/protobuf/wkt'
import { fromDescriptor } from './from-descriptor.ts'
import { GOOGLE_TYPES } from './google-types.ts'
import type { ProtoFile } from './model.ts'
import { parseProto } from './parse.ts'

const DESCRIPTORS: ReadonlyMap<string, DescFile> = new Map(
  [
    wkt.file_google_protobuf_any,
    wkt.file_google_protobuf_api,
    wkt.file_google_protobuf_descriptor,
    wkt.file_google_protobuf_duration,
    wkt.file_google_protobuf_empty,
    wkt.file_google_protobuf_field_mask,
    wkt.file_google_protobuf_source_context,
    wkt.file_google_protobuf_struct,
    wkt.file_google_protobuf_timestamp,
    wkt.file_google_protobuf_type,
    wkt.file_google_protobuf_wrappers
  ].map(file => [file.proto.name, file])
)

const META_OPTIONS = Object.entries({
  File: 'file',
  Message: 'message',
  Field: 'field',
  Enum: 'enum',
  EnumValue: 'enum_value'
}).map(([owner, name]) => `extend google.protobuf.${owner}Options { Meta ${name}_meta = 1088; }`)

const PROTO_SOURCES: ReadonlyMap<string, string> = new Map([
  ...Object.entries(GOOGLE_TYPES).map(
    ([name, body]) => [`google/type/${name}.proto`, `package google.type; ${body}`] as const
  ),
  [
    'confluent/type/decimal.proto',
    'package confluent.type; message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }'
  ],
  ['confluent/type/variant.proto', 'package confluent.type; message Variant { bytes metadata = 1; bytes value = 2; }'],
  [
    'confluent/meta.proto',
    `package confluent; import "google/protobuf/descriptor.proto"; ${META_OPTIONS.join(' ')}
    message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; }`
  ]
])

const fileCache = new Map<string, ProtoFile>()

/** Returns the built-in file with this import path, if there is one. */
export function wellKnownFile(path: string): ProtoFile | undefined {
  const descriptor = DESCRIPTORS.get(path)
  const text = PROTO_SOURCES.get(path)
  if (!fileCache.has(path) && descriptor !== undefined)
    fileCache.set(
      path,
      fromDescriptor(descriptor.proto, () => [])
    )
  if (!fileCache.has(path) && text !== undefined) fileCache.set(path, parseProto(`syntax = "proto3"; ${text}`))
  return fileCache.get(path)
}

/** True for a file that may be imported without being built in or referenced. Its types stay unresolved. */
export function isOpaqueFile(path: string): boolean {
  return /^(google\/(protobuf|type|api|rpc)|confluent)\//.test(path)
}
