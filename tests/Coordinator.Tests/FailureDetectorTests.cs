using MiniMilvus.Coordinator.Sessions;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Coordinator.Tests;

public sealed class FailureDetectorTests
{
    private const int Never = -1;
    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(30);
    private readonly ManualTime _time = new();
    private readonly FailureDetector _detector;

    public FailureDetectorTests() => _detector = new FailureDetector(TimeSpan.FromSeconds(3), _time);

    [Fact]
    public void Silent_node_is_suspected_after_the_timeout_and_told_so_by_its_next_heartbeat()
    {
        Join(1, 2);

        Assert.Equal(7, TicksUntilSuspected(1, responsive: 2));
        Assert.Equal((false, true), (_detector.Heartbeat(1), _detector.Heartbeat(2)));
    }

    [Fact]
    public void Stall_of_the_coordinator_counts_as_one_tick()
    {
        Join(1, 2);
        _detector.Advance();
        _time.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal(6, TicksUntilSuspected(1, responsive: 2));
    }

    [Fact]
    public void Node_is_not_suspected_if_no_other_of_its_role_could_take_over()
    {
        Join(1);
        _detector.Add(new NodeSession(2, NodeSession.DataNode, "b"));

        Assert.Equal(Never, TicksUntilSuspected(1, responsive: 2));
    }

    [Fact]
    public void Nodes_that_fall_silent_together_get_time_after_the_first_returns()
    {
        Join(1, 2);

        Assert.Equal(Never, TicksUntilSuspected(1, responsive: 0));
        Assert.Equal(3, TicksUntilSuspected(1, responsive: 2));
    }

    [Fact]
    public void Node_that_sends_no_heartbeats_is_not_suspected()
    {
        _detector.Add(new NodeSession(1, NodeSession.QueryNode, "a"));
        Join(2);

        Assert.Equal(Never, TicksUntilSuspected(1, responsive: 2));
    }

    [Fact]
    public void Timeout_doubles_for_a_node_that_resumes_and_is_reset_after_a_quiet_minute()
    {
        Join(2);

        Assert.Equal([7, 13, 21, 21], Enumerable.Range(0, 4).Select(_ => ResumeAndFallSilent()));
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(7, ResumeAndFallSilent());

        int ResumeAndFallSilent()
        {
            Join(1);
            return TicksUntilSuspected(1, responsive: 2);
        }
    }

    [Fact]
    public async Task Channels_of_a_silent_streaming_node_move_although_its_connection_stays_open()
    {
        using var world = new World();
        var role = await world.StartAsync();
        var frozen = await role.RegisterAsync(NodeSession.StreamingNode, "a", world.Stop);
        var other = await role.RegisterAsync(NodeSession.StreamingNode, "b", world.Stop);
        world.Time.Skips = wait => wait == FailureDetector.Tick;
        _ = role.RunAsync(world.Stop);

        Assert.True(await role.HeartbeatAsync(frozen, default));

        using var limit = new CancellationTokenSource(s_deadline);
        while ((await SnapshotAsync(world)).Sessions.ContainsKey(frozen))
        {
            await Task.Delay(1, limit.Token);
        }

        Assert.Equal([other, other], (await SnapshotAsync(world)).Assignments.Values.Select(a => a.NodeId));
        Assert.False(await role.HeartbeatAsync(frozen, default));
    }

    [Fact]
    public async Task Node_that_gave_up_its_connection_to_a_stalled_coordinator_gets_time_to_resume()
    {
        using var world = new World();
        var role = await world.StartAsync();
        using var connection = new CancellationTokenSource();
        var node = await role.RegisterAsync(NodeSession.QueryNode, "a", connection.Token);
        var (ticks, stalled, waiting) = (0, NewSignal(), NewSignal());
        world.Time.Skips = wait =>
        {
            if (wait != FailureDetector.Tick)
            {
                return wait == TimeSpan.FromSeconds(3) && !waiting.TrySetResult();
            }

            if (++ticks > 1)
            {
                world.Time.Advance(TimeSpan.FromSeconds(10)); // From now on, every tick is late.
                stalled.TrySetResult();
            }

            return ticks == 1;
        };
        _ = role.RunAsync(world.Stop);
        await role.HeartbeatAsync(node, default);
        await stalled.Task.WaitAsync(s_deadline);

        connection.Cancel();

        await waiting.Task.WaitAsync(s_deadline);

        static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private static async Task<CatalogSnapshot> SnapshotAsync(World world) => CatalogSnapshot.Of(await world.Meta.RangeAsync("", default));

    private void Join(params long[] nodes)
    {
        foreach (var node in nodes)
        {
            _detector.Add(new NodeSession(node, NodeSession.QueryNode, $"host:{node}"));
            _detector.Heartbeat(node);
        }
    }

    private int TicksUntilSuspected(long node, long responsive)
    {
        for (var tick = 1; tick <= 100; tick++)
        {
            _detector.Heartbeat(responsive);
            _time.Advance(FailureDetector.Tick);
            if (_detector.Advance() is { Count: > 0 } suspects)
            {
                Assert.Equal(node, Assert.Single(suspects).Session.NodeId);
                return tick;
            }
        }

        return Never;
    }
}
