using MiniMilvus.Simulation.Scheduling;

namespace MiniMilvus.Simulation.Network;

/// <summary>One direction of a connection. Messages run in the receiving process, in order, and wait while the link drops them.</summary>
internal sealed class Pipe(SimProcess receiver, SimNetwork network, Func<bool> isBlocked)
{
    private readonly Queue<Action> _messages = [];
    private bool _isInFlight;

    public void Send(Action receive)
    {
        _messages.Enqueue(receive);
        Flush();
    }

    public void Flush()
    {
        if (!_isInFlight && _messages.Count > 0 && !isBlocked())
        {
            _isInFlight = true;
            receiver.Time.CreateTimer(_ => Deliver(), null, network.NextLatency(), Timeout.InfiniteTimeSpan);
        }
    }

    private void Deliver()
    {
        _isInFlight = false;
        for (var count = _messages.Count; count > 0 && !isBlocked(); count--)
        {
            _messages.Dequeue()();
        }
    }
}
