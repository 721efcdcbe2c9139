using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>One tape for each shard's log, the messages that the search covers, and the segments that each query node holds.</summary>
internal static class ShardDrawing
{
    private const int CutBlocksMax = 10;

    public static ReplayStep Draw(ShardWorld world, string node, string text)
    {
        var nodes = world.Nodes.Where(replicas => replicas.Count > 0).ToList();
        NodeState[] states =
        [
            new("proxy", world.Proxy?.Unanswered > 0 ? "searching" : "idle", null, IsDown: false),
            .. world.Shards.Select(shard => new NodeState(shard.Process.Name, $"checkpoint t{shard.Checkpoint}", null, IsDown: false)),
            .. nodes.Select(StateOf),
        ];
        return new(node, text, [.. world.Shards.SelectMany(shard => Cells(world, shard))], states, [.. world.Trace.InFlight()])
        {
            Panels =
            [
                new("the search's cut", [.. world.Shards.Zip(world.Proxy?.Cut ?? [], CutOf)]),
                .. nodes.Select(replicas => new Panel(replicas[0].Process.Name, [.. replicas.SelectMany(Strips)])),
            ],
        };
    }

    private static Strip CutOf(ShardOwner shard, long? at) => new(shard.Process.Name,
    [
        .. shard.Messages.Where(m => m.Timestamp <= at).TakeLast(CutBlocksMax)
            .Select(m => new Block($"{m}", m.Timestamp <= shard.End ? BlockState.Durable : BlockState.Pending)),
    ])
    {
        Status = at is null ? "not asked yet" : $"as of t{at}",
    };

    private static IEnumerable<Message> Tape(ShardOwner shard) => shard.Tick > shard.End
        ? shard.Messages.Append(new(Operation.Tick, Timestamp: shard.Tick)).OrderBy(m => m.Timestamp)
        : shard.Messages;

    private static IEnumerable<LogCell> Cells(ShardWorld world, ShardOwner shard) => Tape(shard).Select(m => new LogCell(
        $"t{m.Timestamp}",
        $"{m}".Split(' ', 2)[1],
        m.Operation switch { Operation.Insert => CellKind.Insert, Operation.Delete => CellKind.Delete, _ => CellKind.Tick },
        m.Timestamp <= shard.Truncated ? CellState.Truncated
            : m.Timestamp <= Math.Max(shard.End, shard.Tick) ? CellState.Durable
            : CellState.Pending)
    {
        Log = shard.Process.Name,
        IsAcknowledged = m.Operation != Operation.Tick && world.Acknowledged.Contains(m.Timestamp),
    });

    private static NodeState StateOf(List<ReplicaWatch> replicas)
    {
        var process = replicas[0].Process;
        var status = process.IsDead ? "dead" : process.IsPaused ? "paused" : $"at t{replicas[0].Position} and t{replicas[1].Position}";
        var cells = replicas.SelectMany(replica => Tape(replica.Shard).Where(m => !process.IsDead && m.Timestamp <= replica.Position))
            .Select(m => $"t{m.Timestamp}").ToList();
        return new(process.Name, status, cells.LastOrDefault(), process.IsDead) { IsPaused = process.IsPaused, Has = cells };
    }

    private static IEnumerable<Strip> Strips(ReplicaWatch replica)
    {
        if (replica.Process.IsDead)
        {
            return [];
        }

        var (name, files) = (replica.Shard.Process.Name, replica.Segments?.Files.ToList() ?? []);
        var growing = replica.Segments?.Applied.FindAll(m => files.Count == 0 || m.Timestamp > files[^1][^1].Timestamp) ?? [];
        var live = Ledger.Rows(files.SelectMany(file => file).Concat(growing));
        return
        [
            .. files.Select((file, i) => new Strip($"{name}, sealed segment {i + 1}", Blocks(file), StripKind.Sealed))
                .Where(strip => strip.Blocks.Count > 0),
            new($"{name}, growing segment", Blocks(growing), StripKind.Growing) { Status = $"log read to t{replica.Position}" },
        ];

        List<Block> Blocks(IEnumerable<Message> messages) =>
        [
            .. messages.Where(m => m.Operation == Operation.Insert)
                .Select(row => new Block($"{row.Key}@t{row.Timestamp}", live.Contains(row) ? BlockState.Memory : BlockState.Deleted)),
        ];
    }
}
