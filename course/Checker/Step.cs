namespace MiniMilvus.Course.Checking;

internal enum Act
{
    Insert,
    Delete,
    Search,
    Flush,

    /// <summary>An insert from a client that has not heard of the takeover.</summary>
    InsertAtOldServer,
    PowerCut,
    Kill,

    /// <summary>Changes bytes of the records before the last one, and restarts the server.</summary>
    Damage,

    /// <summary>In chapter 11, lets other commits overtake those of the job that the variant chooses.</summary>
    Pause,
    Resume,

    /// <summary>Starts another server without stopping this one.</summary>
    TakeOver,
    Hold,
    Release,
    LoseRequest,
    LoseReply,
    StopStore,
    StartStore,

    /// <summary>Lets every timer expire while stalls and pauses continue. The variant is a number of events to run first.</summary>
    Wait,

    /// <summary>Fails a disk call of any kind. An append leaves half of its bytes behind.</summary>
    FailDisk,

    /// <summary>As the first step, lets the next one interrupt the very first start.</summary>
    FirstStart,

    /// <summary>The only step of a <see cref="Checking.Drill"/>. The variant is its seed.</summary>
    Drill,

    /// <summary>Lets time pass with every timer punctual. The variant is a number of milliseconds.</summary>
    Sleep,
    BuildIndexes,
    Compact,
    Collect,
    HandOff,

    /// <summary>Adds 32 dimensions (chapters 9 and 10), many small seals (11), a slow node (12) or a measured load (13).</summary>
    Workload,

    /// <summary>As the first step in chapter 13, chooses the buffer and its policy.</summary>
    Configure,
}

/// <summary>One step of a schedule: a request or a fault, and how far the system then runs before the next step.</summary>
/// <param name="Events">The number of requests and replies to deliver. A small number leaves work half done.</param>
/// <param name="Variant">Chooses the details: the vector of an insert, what a power cut keeps, which byte is damaged.</param>
internal sealed record Step(Act Act, Link Link = default, string Key = "", int Events = Step.UntilQuiet, int Variant = 0)
{
    public const int UntilQuiet = int.MaxValue;

    /// <summary>Seeds the latencies of the messages that are sent during this step. With 0 they are constant.</summary>
    public int Jitter { get; init; }

    /// <summary>From chapter 9 on, how many inserts, deletes or searches the step stands for.</summary>
    public int Count { get; init; } = 1;

    /// <summary>In chapters 9 to 11, the vector of the first of them. By default the variant chooses it.</summary>
    public Vector2? Point { get; init; }

    /// <summary>For a loss, the number of requests that get through before it.</summary>
    public int After { get; init; }

    /// <summary>In chapter 13, what to configure or measure.</summary>
    public Load? Load { get; init; }
}
