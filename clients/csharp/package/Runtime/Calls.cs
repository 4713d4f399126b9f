#nullable enable
using System;
using System.Threading;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>Calls: those that the client makes, and those that it answers as an owner.</summary>
    internal sealed class Calls
    {
        /// <summary>How many milliseconds a call may take, unless its tag or its caller says otherwise.</summary>
        public const double DefaultTimeout = 10_000;
        private const double LongestTimeout = 3_600_000;

        private readonly Line line;
        private readonly Loop loop;
        private readonly Requests requests;
        private readonly Gate gate;
        private readonly Classes classes;

        public Calls(Line line, Loop loop, Requests requests, Gate gate, Classes classes) =>
            (this.line, this.loop, this.requests, this.gate, this.classes) = (line, loop, requests, gate, classes);

        public Task<T> Call<T>(Field f, byte[] argument, Codec<T> codec, TimeSpan? timeout, CancellationToken cancel)
        {
            if (timeout <= TimeSpan.Zero) throw new ArgumentOutOfRangeException(nameof(timeout), "The timeout must be above 0.");
            var result = new TaskCompletionSource<T>();
            bool anonymous = f.Object.Ref < 0 && classes.Own.Anonymous.Contains(f.Object.Id);
            if (f.Object.Ref >= 0) Send();
            else gate.Pass(Send, Fail, DefaultTimeout, anonymous, cancel);
            return gate.Track(result.Task, anonymous);

            void Fail(Exception error) => loop.Complete(result, default!, error);

            void Send()
            {
                var ready = f.Outgoing(argument);
                double ms = Math.Ceiling(Math.Min(timeout?.TotalMilliseconds ?? f.Served!.Timeout ?? DefaultTimeout, f.Served!.Timeout ?? LongestTimeout));
                bool answered = false;
                double deadline = loop.Now + ms;
                uint context = 0;
                if (!cancel.IsCancellationRequested)
                {
                    context = requests.Ask((error, rest) =>
                    {
                        if (error != null) Fail(error);
                        else loop.Complete(result, codec.Decode(f.Longer ? Shapes.Reshape(f.Spec.Reply!, f.Served!.Reply!, rest.ToArray(), null) : rest), null);
                        answered = true;
                    });
                    line.Send(line.Begin(Frame.Call, 5).Int(context).Int(f.Object.Ref).Int(f.Spec.Number).Int((long)ms).Raw(ready));
                }
                // The server enforces the timeout, but its answer cannot arrive while the network is down.
                loop.When(() => answered || cancel.IsCancellationRequested || loop.Now > deadline + line.ResumesWithin, () =>
                {
                    if (answered) return;
                    if (cancel.IsCancellationRequested) Fail(new OperationCanceledException(cancel));
                    requests.Answer(context, new ServerException("No answer came, so the outcome is unknown.", Codes.Unknown));
                });
            }
        }

        /// <summary>Answers what the server asks this client as an owner.</summary>
        public void Called(long call, Field? f, ReadOnlySpan<byte> argument)
        {
            int session = gate.Sessions;
            try
            {
                (f ?? throw new InvalidOperationException("The client does not know the object.")).Answer(argument, Done);
            }
            catch (Exception e)
            {
                Done(null, e);
            }

            void Done(byte[]? result, Exception? error)
            {
                if (session != gate.Sessions) return; // the number means another call now
                var w = line.Begin(Frame.Answer, 4).Int(call);
                line.Send(error == null ? w.Int(0).String("").Raw(result) : w.Int(Codes.Handler).Text(error.Message, 1000).Nil());
            }
        }
    }
}
