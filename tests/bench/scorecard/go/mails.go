package main

import "time"

const (
	mailers  = 8
	mailTime = 500 * time.Millisecond
	// backlogMails keep all mailers busy for 20 minutes.
	backlogMails = 18_400
)

var mails = make(chan struct{}, 2*backlogMails)

func startMailers() {
	if fault == "backlog" {
		for range backlogMails {
			mails <- struct{}{}
		}
	}
	for range mailers {
		go sendMails()
	}
}

func sendMails() {
	for range mails {
		time.Sleep(mailTime)
	}
}
