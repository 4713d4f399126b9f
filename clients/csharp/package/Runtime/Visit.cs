#nullable enable
using System;

namespace Otpd
{
    /// <summary>A short connection which shows that the client reaches another daemon. The session may follow.</summary>
    internal sealed class Visit
    {
        private IConnection? link;
        /// <summary>The only frame, until it is sent.</summary>
        private byte[]? frame;
        private double deadline;

        public void Begin(Func<IConnection> dial, byte[] frame, double deadline)
        {
            End();
            try
            {
                (link, this.frame, this.deadline) = (dial(), frame, deadline);
            }
            catch (Exception e) when (e is ArgumentException or UriFormatException)
            {
                // The daemon's address is of no use here, so the session stays.
            }
        }

        public void Poll(double now)
        {
            if (link == null) return;
            if (link.State == ConnectionState.Closed || now >= deadline) End();
            else if (link.State == ConnectionState.Open && frame != null)
            {
                link.Send(frame);
                frame = null;
            }
        }

        public void End()
        {
            link?.Dispose();
            link = null;
        }
    }
}
