package cases.endless;

import weir.Function;

class Numbers {
    record Number(long n) {}

    static long turns;

    /** In Java, the reported line is the first line of the method. */
    static void turn(long n) {
        while (n == 13) turns++; // here
    }

    @Function
    static Number endless(Number row) {
        turn(row.n());
        return row;
    }
}
