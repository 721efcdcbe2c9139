using System.Collections.Concurrent;

namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>When each activity of a workload, such as the Bounded reads of one client, last succeeded.</summary>
internal sealed class Progress
{
    private readonly ConcurrentDictionary<string, Activity> _activities = new();

    /// <param name="proxy">The only proxy that the activity can use, if any.</param>
    public void Expect(string activity, Uri? proxy = null) => _activities[activity] = new(proxy, TimeSpan.MinValue, "no result yet");

    public void Record(string activity, TimeSpan begin, bool hasSucceeded, object result) => _activities.AddOrUpdate(
        activity, _ => throw new ArgumentException($"unknown activity: {activity}", nameof(activity)),
        (_, a) => new(a.Proxy, hasSucceeded && begin > a.LastSuccess ? begin : a.LastSuccess, result));

    public bool HasSucceeded(string activity, TimeSpan since) => _activities[activity].LastSuccess > since;

    /// <summary>The activities without a success that began after <paramref name="since"/>.</summary>
    public List<string> Stalled(TimeSpan since, Func<Uri, bool> isHealthy) => [.. _activities
        .Where(a => (a.Value.Proxy is null || isHealthy(a.Value.Proxy)) && a.Value.LastSuccess <= since).Select(a => Describe(a.Key))];

    public string Describe(string activity) => $"{activity}: {_activities[activity].LastResult}";

    private sealed record Activity(Uri? Proxy, TimeSpan LastSuccess, object LastResult);
}
