import path from 'node:path'
import { hasJava, kafkaClasspath, NO_KAFKA } from '../runtimes.ts'
import { runShareScenarios } from './run-scenarios.ts'

const classpath = (await hasJava()) ? await kafkaClasspath() : null
const source = path.join(import.meta.dirname, 'workers/ShareMembers.java')
const options = ['-Xmx256m', '-XX:TieredStopAtLevel=1', '-Dlog4j2.level=OFF']
const command = classpath === null ? NO_KAFKA : ['java', ...options, '-cp', classpath, source]

await runShareScenarios('java', command, ['renew', 'recordLimit'])
