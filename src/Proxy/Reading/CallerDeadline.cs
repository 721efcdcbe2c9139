namespace MiniMilvus.Proxy.Reading;

/// <summary>The gRPC deadline or REST timeout of the current request.</summary>
internal static class CallerDeadline
{
    private static readonly AsyncLocal<DateTime?> s_deadline = new();
    private static readonly TimeSpan s_default = new ProxyOptions().ReadTimeout;

    /// <param name="deadline">In UTC; the maximum if there is none.</param>
    public static void Set(DateTime deadline)
    {
        if (deadline != DateTime.MaxValue)
        {
            s_deadline.Value = deadline;
        }
    }

    /// <summary>A caller may ask to wait longer than the default, but not longer than an operator has allowed.</summary>
    public static TimeSpan ReadTimeout(ProxyOptions options, TimeProvider time) =>
        options.ReadTimeout == s_default && s_deadline.Value - time.GetUtcNow().UtcDateTime is { } remaining
            ? new(Math.Clamp(remaining.Ticks, s_default.Ticks, TimeSpan.TicksPerDay))
            : options.ReadTimeout;
}
