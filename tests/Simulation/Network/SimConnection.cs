using System.Net.Sockets;
using Grpc.Core;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Transport;

namespace MiniMilvus.Simulation.Network;

/// <param name="Connect">How long a connection attempt waits for an answer.</param>
/// <param name="Silence">How long a connection with pending calls survives without one: the delay and timeout of its pings.</param>
internal sealed record Timeouts(TimeSpan Connect, TimeSpan Silence);

/// <summary>
/// An HTTP/2 connection: two ordered streams of messages that carry any number of calls. Each end learns of a failure separately, from a
/// reset that crosses the link or from its own keepalive timeout.
/// </summary>
internal sealed class SimConnection
{
    private static readonly TimeSpan s_serverSilence = TransportLimits.RolePingDelay + TransportLimits.RolePingTimeout;
    private readonly SimNetwork _network;
    private readonly SimProcess _caller;
    private readonly Link _link;
    private readonly Timeouts _timeouts;
    private ITimer[] _keepalives = [];
    private bool _isClosedAtCallee;

    private SimConnection(SimNetwork network, SimProcess caller, Listener callee, Timeouts timeouts)
    {
        (_network, _caller, Callee, _timeouts, _link) = (network, caller, callee, timeouts, new(caller.Name, callee.Process.Name));
        ToCallee = new(callee.Process, network, () => network.CutOf(_link) == Cut.Silent);
        ToCaller = new(caller, network, () => network.CutOf(_link) is Cut.Silent or Cut.OneWay);
    }

    public Listener Callee { get; }

    public Pipe ToCallee { get; }

    public Pipe ToCaller { get; }

    /// <summary>The calls that the caller is waiting for.</summary>
    public List<SimStream> Pending { get; } = [];

    /// <summary>The calls that the callee is executing.</summary>
    public List<SimStream> Served { get; } = [];

    public bool IsClosed { get; private set; }

    public bool IsFinished => (IsClosed || _caller.IsDead) && (_isClosedAtCallee || Callee.Process.IsDead);

    /// <summary>Fails as gRPC does when it has no connection.</summary>
    public static async Task<SimConnection> OpenAsync(SimNetwork network, SimProcess caller, string callee, Timeouts timeouts)
    {
        var (link, began) = (new Link(caller.Name, callee), caller.Time.GetTimestamp());
        network.Used.Add(link);
        await Task.Delay(network.NextLatency() + TimeSpan.FromMilliseconds(1), caller.Time);
        while (network.CutOf(link) is Cut.Silent or Cut.OneWay)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), caller.Time); // The SYN is retransmitted.
            if (caller.Time.GetElapsedTime(began) >= timeouts.Connect)
            {
                throw Failure(new TimeoutException($"no connection within {timeouts.Connect.TotalSeconds} s"));
            }
        }

        if (network.CutOf(link) == Cut.Refused || network.ListenerOf(callee) is not { } listener)
        {
            throw Failure(new SocketException((int)SocketError.ConnectionRefused));
        }

        var connection = new SimConnection(network, caller, listener, timeouts);
        network.Add(connection);
        connection.Update();
        return connection;
    }

    /// <summary>Delivers a request, unless the callee has closed the connection.</summary>
    public void Send(Action receive) => ToCallee.Send(() =>
    {
        if (!_isClosedAtCallee)
        {
            receive();
        }
    });

    public void CloseAtCaller(Exception reason)
    {
        if (!IsClosed)
        {
            IsClosed = true;
            Pending.ToList().ForEach(call => call.Fail(Failure(reason)));
            ToCallee.Send(CloseAtCallee);
        }
    }

    public void CloseAtCallee()
    {
        if (!_isClosedAtCallee)
        {
            _isClosedAtCallee = true;
            ToCaller.Send(() => CloseAtCaller(new IOException("connection reset by peer")));
            Served.ToList().ForEach(call => call.Abort());
        }
    }

    /// <summary>Applies the current state of the link and of both processes.</summary>
    public void Update()
    {
        var cut = _network.CutOf(_link);
        if (cut == Cut.Refused || _caller.IsDead)
        {
            ToCallee.Send(CloseAtCallee);
        }

        if (cut == Cut.Refused || Callee.Process.IsDead)
        {
            ToCaller.Send(() => CloseAtCaller(new IOException("connection reset by peer")));
        }

        ToCallee.Flush();
        ToCaller.Flush();
        if (cut is not (Cut.Silent or Cut.OneWay) && !_caller.IsPaused && !Callee.Process.IsPaused)
        {
            Array.ForEach(_keepalives, timer => timer.Dispose());
            _keepalives = [];
        }
        else if (_keepalives.Length == 0)
        {
            _keepalives =
            [
                _caller.Time.CreateTimer(_ => PingCallee(), null, _timeouts.Silence, _timeouts.Silence),
                Callee.Process.Time.CreateTimer(_ => PingCaller(), null, s_serverSilence, Timeout.InfiniteTimeSpan),
            ];
        }
    }

    private static RpcException Failure(Exception cause) => new(new Status(StatusCode.Unavailable, cause.Message, cause));

    // A process that was itself paused runs its timer only after it has resumed, and then finds the link intact.
    private void PingCallee()
    {
        if (_keepalives.Length > 0 && Pending.Count > 0)
        {
            CloseAtCaller(new IOException("no answer to a ping"));
        }
    }

    private void PingCaller()
    {
        if (_keepalives.Length > 0)
        {
            CloseAtCallee();
        }
    }
}
