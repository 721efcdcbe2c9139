namespace MiniMilvus.Storage;

/// <summary>
/// How long ago a claim was renewed, by two clocks: one that nobody sets, but that stands still while the machine sleeps, and that on the
/// wall, which does not.
/// </summary>
public sealed class LastRenewal(TimeProvider time)
{
    private Moment _last = new(time.GetTimestamp(), time.GetUtcNow());

    /// <summary>To be taken before a renewal is sent: from then on others may count.</summary>
    public Moment Now => new(time.GetTimestamp(), time.GetUtcNow());

    internal TimeSpan Age => time.GetElapsedTime(Volatile.Read(ref _last).Steady);

    public void Set(Moment sent) => Volatile.Write(ref _last, sent);

    /// <summary>Whether it was within the time for sure.</summary>
    public bool IsWithin(TimeSpan limit) => IsWithinAwake(limit) && time.GetUtcNow() - Volatile.Read(ref _last).OnTheWall < limit;

    /// <summary>The same if the machine has not slept.</summary>
    public bool IsWithinAwake(TimeSpan limit) => Age < limit;

    /// <summary>As both clocks tell it.</summary>
    public sealed record Moment(long Steady, DateTimeOffset OnTheWall);
}
