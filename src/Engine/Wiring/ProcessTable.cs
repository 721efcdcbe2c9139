using MiniMilvus.Storage;

namespace MiniMilvus.Engine.Wiring;

/// <summary>This process's mark, and what its machine knows about other marks; see <see cref="ProcessMark"/>.</summary>
internal sealed record ProcessTable(string Self, Func<string, bool> IsAlive, Func<string, bool> IsRunning)
{
    public static readonly ProcessTable Real = new(ProcessMark.Self, ProcessMark.IsAlive, ProcessMark.IsRunning);
}
