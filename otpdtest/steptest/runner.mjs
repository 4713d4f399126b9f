// Repeats the server's steps with a page's function step, as a predictor applies it. See clients.go.

import { readFileSync, writeFileSync } from 'node:fs'
import { createRequire, registerHooks } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Reader, Writer, read, write } from '@otpd/client'

/**
 * @typedef {import('@otpd/client').Type} Type
 * @type {{ file: string, schema: import('@otpd/client').Schema, className: string, data: unknown,
 *   steps: { Before: string, Input: string }[] }}
 */
const job = JSON.parse(readFileSync(join(process.argv[2], 'job.json'), 'utf8'))

// A page without a bundler gets the library from the daemon, and its files are modules without a package.json.
const library = new URL('.', import.meta.resolve('@otpd/client')).href

/** @type {import('node:module').ResolveHookSync} */
function resolve(specifier, context, next) {
  const served = /^[./]+(otpd(-\w+)?\.js)$/.exec(specifier)
  if (specifier.startsWith('@otpd/client')) context = { ...context, parentURL: import.meta.url }
  const found = next(served ? library + served[1] : specifier, context)
  return found.url.endsWith('.js') && !found.url.includes('/node_modules/') ? { ...found, format: 'module' } : found
}

/** @param {string} file */
async function load(file) {
  if (!file.endsWith('.ts')) {
    registerHooks({ resolve })
    return import(pathToFileURL(file).href)
  }

  const vite = await import(pathToFileURL(createRequire(file).resolve('vite')).href)
  return (await vite.runnerImport(file)).module
}

const { step } = await load(job.file)
if (typeof step !== 'function') throw new Error(`${job.file} exports no function step`)

const fields = job.schema.classes.find(c => c.name === job.className)?.fields ?? []
const valueType = /** @type {Type} */ (fields.find(f => f.predicted)?.type)
const inputType = /** @type {any} */ (fields.find(f => f.input)).type.of.Inputs.of

/** @type {(hex: string, type: Type) => any} */
const decode = (hex, type) => read(new Reader(Uint8Array.from(Buffer.from(hex, 'hex'))), type)

const results = job.steps.map(({ Before, Input }) => {
  const changed = step(decode(Before, valueType), decode(Input, inputType), job.data ?? undefined)
  const writer = new Writer()
  try {
    write(writer, valueType, { ...decode(Before, valueType), ...changed })
  } catch {
    return Before // a predictor drops a result that the field cannot hold
  }
  return Buffer.from(writer.take()).toString('hex')
})

writeFileSync(join(process.argv[2], 'results.json'), JSON.stringify(results))
process.exit() // the game's modules may have started timers
