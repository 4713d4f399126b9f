// What scripts/console.sh bundles into page/lib/preact.js.
import htm from 'htm'
import { h } from 'preact'

export { createContext, h, render } from 'preact'
export { useContext, useEffect, useErrorBoundary, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
export const html = htm.bind(h)
