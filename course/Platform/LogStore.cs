namespace MiniMilvus.Course;

/// <summary>
/// One of three machines that each hold a replica of the log's segments. Each call is atomic, durable and takes a few milliseconds. A store
/// that is down times out after 200 ms with an <see cref="IOException"/>, and keeps its data. Stores never talk to each other.
/// A store receives the requests of one server in the order in which they were sent.
/// </summary>
public sealed class LogStore
{
    private readonly IMachine _machine;
    private readonly Link _link;

    internal LogStore(IMachine machine, Link link) => (_machine, _link) = (machine, link);

    /// <summary>
    /// Returns the replica's new length. Throws <see cref="FencedException"/> if the replica is fenced, and <see cref="IOException"/> if
    /// it has missed an earlier record. A replica is therefore always a prefix of the segment.
    /// </summary>
    public Task<int> AppendAsync(string segment, int index, string record) => Call($"appends record {index} of {segment}", () =>
    {
        var records = Records(segment);
        return _machine.Values[$"{_link}/{segment}.fence"] is not null ? throw new FencedException("the replica is fenced")
            : index > records.Length ? throw new IOException("the replica has missed an earlier record")
            : Extend(segment, [.. records.Take(index), record]);
    });

    /// <summary>Makes the replica reject appends from now on, and returns its records.</summary>
    public Task<IReadOnlyList<string>> FenceAsync(string segment) => Call<IReadOnlyList<string>>($"fences {segment}", () =>
    {
        _machine.Values[$"{_link}/{segment}.fence"] = "";
        return Records(segment);
    });

    /// <summary>For recovery: gives the replica those of the records that it lacks, even if it is fenced. Returns its new length.</summary>
    public Task<int> CopyAsync(string segment, IReadOnlyList<string> records) =>
        Call($"copies {records.Count} records of {segment}", () => Extend(segment, records));

    public Task<IReadOnlyList<string>> ReadAsync(string segment) => Call<IReadOnlyList<string>>($"reads {segment}", () => Records(segment));

    /// <summary>Deletes the replica's records, but not its fence. Returns 0.</summary>
    public Task<int> DeleteAsync(string segment) => Call($"deletes {segment}", () =>
    {
        _machine.Values[$"{_link}/{segment}"] = null;
        return 0;
    });

    private Task<T> Call<T>(string request, Func<T> effect) => _machine.CallAsync(
        _link, $"{request} at store {_link - Link.Store1 + 1}", effect, r => $"it has {(r is string[] records ? records.Length : r)}");

    private string[] Records(string segment) => _machine.Values[$"{_link}/{segment}"]?.Split('\n') ?? [];

    private int Extend(string segment, IReadOnlyList<string> records)
    {
        if (records.Count > Records(segment).Length)
        {
            _machine.Values[$"{_link}/{segment}"] = string.Join('\n', records);
        }

        return Records(segment).Length;
    }
}
