using System.Threading.Channels;
using MiniMilvus.Core;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// Holds the appends of shards that wait for the registration of a new segment. That takes a metadata commit, which in the sequencer
/// would delay every other shard of the log. A shard's appends keep their order. Only the sequencer calls this class.
/// </summary>
internal sealed class ParkedAppends(ChannelWriter<SequencerRequest> requests)
{
    private readonly Dictionary<VChannel, List<AppendRequest>> _parked = [];

    public IEnumerable<VChannel> Shards => _parked.Keys;

    /// <summary>Parks the request behind the earlier ones of its shard, if there are any.</summary>
    public bool TryAppend(AppendRequest request)
    {
        _parked.GetValueOrDefault(request.Channel)?.Add(request);
        return _parked.ContainsKey(request.Channel);
    }

    /// <summary>
    /// Sends the sequencer a <see cref="ResumeRequest"/> when the task has ended. The request itself then meets any error.
    /// </summary>
    public void Park(AppendRequest request, Task until, CancellationToken ct)
    {
        _parked.Add(request.Channel, [request with { Registration = until }]);
        _ = ResumeAsync();

        async Task ResumeAsync()
        {
            _ = (await Task.WhenAny(until)).Exception;

            // This fails only if the owner has stopped, and the sequencer has then rejected the parked requests.
            _ = (await Task.WhenAny(requests.WriteAsync(new ResumeRequest(request.Channel), ct).AsTask())).Exception;
        }
    }

    public List<AppendRequest> Take(VChannel shard) => _parked.Remove(shard, out var parked) ? parked : [];
}
