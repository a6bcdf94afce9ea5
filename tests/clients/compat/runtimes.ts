// Starts the Python and Java test clients, and finds the Kafka jars that the Java client needs.
import path from 'node:path'
import { jars, KAFKA } from '../../support/client-commands.ts'
import type { OpenClient } from './client.ts'
import { run } from './run.ts'
import { WorkerClient } from './worker-client.ts'

const CLIENTS = path.join(import.meta.dirname, 'clients')
/** Debian puts its packages there; a python3 earlier on the PATH may not see them. */
const PYTHONS = ['/usr/bin/python3', 'python3']

export const openPython: OpenClient = async bootstrap => {
  for (const python of PYTHONS) {
    const client = await WorkerClient.open(python, [path.join(CLIENTS, 'worker.py'), bootstrap])
    if (client !== null) return client
  }
  return 'no python3 with confluent_kafka (apt-get install python3-confluent-kafka)'
}

export const openJava: OpenClient = async bootstrap => {
  const classpath = await kafkaClasspath()
  if (classpath === null) return NO_KAFKA
  const client = await WorkerClient.open('java', ['-cp', classpath, path.join(CLIENTS, 'Worker.java'), bootstrap])
  return client ?? 'java 25 or newer is not on the PATH'
}

export const NO_KAFKA =
  'no Kafka jars: install Maven, or set STREAMBUS_KAFKA_CLASSPATH to the libs/* of an Apache Kafka distribution'

const KAFKA_VERSION = '4.4.0'
const LOG4J = 'org.apache.logging.log4j:log4j-slf4j-impl:2.26.1'

/** Class path of Apache Kafka's broker, client and tools: from the environment, or else from Maven Central. */
export async function kafkaClasspath(): Promise<string | null> {
  const artifacts = ['kafka_2.13', 'kafka-tools'].map(name => `${KAFKA}:${name}:${KAFKA_VERSION}`)
  return process.env['STREAMBUS_KAFKA_CLASSPATH'] ?? jars([...artifacts, LOG4J])
}

export async function hasJava(): Promise<boolean> {
  return (await run('java', ['-version'])).code === 0
}
