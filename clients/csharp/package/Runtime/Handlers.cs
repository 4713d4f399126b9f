#nullable enable
using System;

namespace Otpd
{
    /// <summary>
    /// The handlers of an event. They are called one by one, because a combined delegate stops at the first that
    /// throws, as those of a destroyed GameObject do. Raising the event allocates nothing.
    /// </summary>
    internal struct Handlers<T> where T : Delegate
    {
        private Delegate? all;
        /// <summary>The parts of all. It is replaced, not changed, because handlers may add and remove some.</summary>
        private Delegate[]? each;

        public readonly bool Any => each != null;

        public readonly Delegate[] Each => each ?? Array.Empty<Delegate>();

        public void Add(T? handler) => Set(Delegate.Combine(all, handler));

        public void Remove(T? handler) => Set(Delegate.Remove(all, handler));

        private void Set(Delegate? handlers) => (all, each) = (handlers, handlers?.GetInvocationList());
    }
}
