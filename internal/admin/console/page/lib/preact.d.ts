import type { VNode } from 'preact'

export { createContext, h, render } from 'preact'
export type { ComponentChildren as Content } from 'preact'
export { useContext, useEffect, useErrorBoundary, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
export function html(strings: TemplateStringsArray, ...values: unknown[]): VNode
