namespace MiniMilvus.Course.Checking;

/// <summary>What the checking thread shows to the watchdog, which must work even if the learner's code never returns.</summary>
internal sealed class Progress
{
    public int ThreadId { get; set; }

    public int Seed { get; set; }

    public string LastStep { get; set; } = "";

    /// <summary>The last exception that the learner's code caused in this run. It explains a hang if nobody awaited its task.</summary>
    public Exception? LastException { get; set; }

    public bool SawOtherThread { get; private set; }

    public bool IsOwnThread()
    {
        var isOwn = Environment.CurrentManagedThreadId == ThreadId;
        if (!isOwn)
        {
            SawOtherThread = true;
        }

        return isOwn;
    }
}
