using System.Threading.Channels;

namespace MiniMilvus.Storage.Cache;

/// <summary>A first-in, first-out semaphore that stays on the simulated scheduler.</summary>
internal sealed class Permits(int count)
{
    private readonly Channel<byte> _taken = Channel.CreateBounded<byte>(count);

    public async ValueTask<Permit> TakeAsync(CancellationToken ct)
    {
        await _taken.Writer.WriteAsync(0, ct);
        return new Permit(this);
    }

    internal readonly struct Permit(Permits permits) : IDisposable
    {
        public void Dispose() => permits._taken.Reader.TryRead(out _);
    }
}
