// Starts a MinIO server on loopback, with a random password, one bucket and the KMS key `test-key`.
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { freePort } from '@streambus/base/free-port'
import aws4 from 'aws4'
import { eventually } from '../../../tools/wait.ts'

const PROGRAM = process.env['STREAMBUS_MINIO'] || 'minio'
// A broker that inherits the variable rejects it as an unknown setting.
delete process.env['STREAMBUS_MINIO']

const BUCKET = 'streambus'
const MISSING =
  'MinIO was not found. Put `minio` on PATH or name it in STREAMBUS_MINIO. To install it: `micromamba create -p /tmp/minio -c conda-forge minio-server`, then STREAMBUS_MINIO=/tmp/minio/bin/minio'

export interface Minio {
  readonly pid: number
  /** http://127.0.0.1:port */
  readonly endpoint: string
  /** The variables that a client of the store needs. */
  readonly env: Readonly<Record<string, string>>
  /** A value for `remote.storage.url`. */
  url(prefix: string): string
  /** Stops the server and deletes its data. */
  stop(): Promise<void>
}

export interface MinioOptions {
  /** Default: a free port. */
  readonly port?: number
  /** Where the data directory is created. Default: the temporary directory. */
  readonly parent?: string
  /** Default: MinIO accepts any region. */
  readonly region?: string
}

export async function startMinio({ port, parent = os.tmpdir(), region }: MinioOptions = {}): Promise<Minio> {
  const host = `127.0.0.1:${port ?? (await freePort())}`
  const credentials = { accessKeyId: 'streambus-test', secretAccessKey: randomBytes(18).toString('hex') }
  const directory = await mkdtemp(path.join(parent, 'streambus-minio-'))
  const args = ['server', '--quiet', '--address', host, '--certs-dir', `${directory}/certs`, `${directory}/data`]
  const server = spawn(PROGRAM, args, {
    stdio: ['ignore', 'ignore', 'pipe'],
    env: {
      PATH: process.env['PATH'],
      HOME: directory,
      MINIO_ROOT_USER: credentials.accessKeyId,
      MINIO_ROOT_PASSWORD: credentials.secretAccessKey,
      MINIO_SITE_REGION: region,
      MINIO_DOMAIN: 'localhost',
      MINIO_KMS_SECRET_KEY: `test-key:${randomBytes(32).toString('base64')}`,
      MINIO_UPDATE: 'off',
      MINIO_BROWSER: 'off',
      MINIO_CALLHOME_ENABLE: 'off'
    }
  })
  let errors = ''
  server.stderr.on('data', (chunk: Buffer) => (errors = `${errors}${chunk.toString()}`.slice(-2_000)))
  const kill = (): void => void server.kill('SIGKILL')
  process.on('exit', kill)
  const closed = new Promise(resolve => server.on('close', resolve))
  const stop = async (): Promise<void> => {
    process.off('exit', kill)
    kill()
    await closed
    await rm(directory, { recursive: true, force: true })
  }
  try {
    await once(server, 'spawn').catch(() => Promise.reject(new Error(MISSING)))
    await eventually(async () => {
      if (server.exitCode === null) await createBucket(host, region ?? 'us-east-1', credentials)
    }, 60_000)
    if (server.exitCode !== null) throw new Error(`MinIO exited with code ${server.exitCode}: ${errors}`)
  } catch (error) {
    await stop()
    throw error
  }
  return {
    pid: server.pid as number,
    endpoint: `http://${host}`,
    env: {
      AWS_ACCESS_KEY_ID: credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
      AWS_EC2_METADATA_DISABLED: 'true'
    },
    url: prefix => `s3://${BUCKET}/${prefix}?endpoint=http://${host}`,
    stop
  }
}

async function createBucket(host: string, region: string, credentials: aws4.Credentials): Promise<void> {
  const health = await fetch(`http://${host}/minio/health/cluster`)
  if (!health.ok) throw new Error(`MinIO is not ready: HTTP ${health.status}`)
  const { headers } = aws4.sign({ service: 's3', region, host, method: 'PUT', path: `/${BUCKET}` }, credentials)
  const response = await fetch(`http://${host}/${BUCKET}`, {
    method: 'PUT',
    headers: headers as Record<string, string>
  })
  if (!response.ok) throw new Error(`MinIO did not create the bucket: ${await response.text()}`)
}
