namespace MiniMilvus.LiveView.Events;

/// <summary>What watching may take at most: memory of the server, and a viewer's attention.</summary>
internal static class Bounds
{
    /// <summary>How often viewers hear what has changed.</summary>
    public static readonly TimeSpan FrameInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>How often segments, marks and whatever holds a log back are looked up.</summary>
    public static readonly TimeSpan StateInterval = TimeSpan.FromSeconds(1);

    /// <summary>After so long without a change, a comment is sent. The page treats a longer silence as a frozen server.</summary>
    public static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(2);

    public const int Viewers = 16;

    /// <summary>Station events between two frames; what comes on top is not shown.</summary>
    public const int QueuedEvents = 1 << 16;

    /// <summary>Frames that a slow viewer may be behind.</summary>
    public const int QueuedFrames = 50;

    /// <summary>New entries of one log in a frame: the newest. Earlier ones are counted.</summary>
    public const int NewEntriesOfFrame = 48;

    /// <summary>Earlier ones that are shown all the same, because they are rare and tell the most.</summary>
    public const int RareEntriesOfFrame = 16;

    /// <summary>Entries that are shown again in a frame because they reached another station.</summary>
    public const int ChangedEntriesOfFrame = 64;

    /// <summary>Entries of one log that may still change.</summary>
    public const int Entries = 512;

    /// <summary>Entries of one log that a new viewer is shown.</summary>
    public const int EntriesOfSnapshot = 160;

    public const int SegmentsOfLog = 48;

    /// <summary>So many of them are the largest growing segments, and the others are the newest.</summary>
    public const int LargestSegmentsOfLog = 8;

    public const int SearchesOfFrame = 8;

    public const int ShardsOfSearch = 64;
}
